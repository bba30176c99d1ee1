package import Raft
internal import RaftProtocol
package import RaftTransport

/// Implements the methods of Protos/admin.proto for one node, or one replica of a host.
package struct AdminService<Machine: StateMachine>: Sendable {
    let node: RaftNode<Machine>
    let snapshots: SnapshotReads
    let shared: SharedServices
    let own: MachineServices
    let scope: String
    /// Gives the other members their turns to make a backup.
    let backupTurns = BackupTurns()

    private var audit: AuditLog { shared.audit }
    private var isWitness: Bool { node.settings.environment.isWitness }

    /// - Parameter scope: what the audit log says before an action.
    package init(
        node: RaftNode<Machine>, snapshots: SnapshotReads, shared: SharedServices, own: MachineServices,
        scope: String = ""
    ) {
        (self.node, self.snapshots, self.shared, self.own, self.scope) = (node, snapshots, shared, own, scope)
    }

    package var table: ServiceTable {
        var table = own.admin
        for method in [ClientMethods.listAgenda, ClientMethods.repairAgenda] where own.application == nil {
            table.register(method) { call in
                let status = node.status
                call.fail(
                    isWitness
                        ? RPCStatus(RaftError(.notLeader, "node \(status.id) is a witness", leader: status.leader))
                        : RPCStatus(
                            refusing: "node \(status.id) runs no application, so it has no time, timers or effects"))
            }
        }
        table.register(ClientMethods.status, StatusRequest.init(decoding:)) { call, _ in
            var status = MemberStatus(node.status)
            (status.unavailableReason, status.holdsVersion) = (
                node.unavailableReason, !node.settings.raisesClusterVersion
            )
            status.programVersion = node.settings.applicationVersion
            status.application = own.application?()
            let generation = node.clusterGenerationID == nil ? nil : node.generation.id
            status.safeguards = shared.safeguards(generation: generation, isWitness: isWitness)
            shared.answer(call, with: status, access: own.access)
        }
        // Members forward it for clients of etcd, which do not look for the leader.
        table.register(ClientMethods.changeMembership, ChangeMembershipRequest.init(decoding:), isForwardable: true) {
            call, change in
            let request = change.request
            audit.serve(call, .members, scope + request.action + (change.forced ? ", by force" : "")) { call in
                node.membership.perform(
                    request, blocking: change.waiting, forced: change.forced, ifUnchangedSince: change.seen,
                    timeout: call.timeout
                ) { result in
                    call.answer(result) { _ in [] }
                }
            }
        }
        table.register(ClientMethods.triggerSnapshot, TriggerSnapshotRequest.init(decoding:)) { call, request in
            audit.serve(call, .maintenance, scope + "make a snapshot") { call in makeSnapshot(request, for: call) }
        }
        table.register(ClientMethods.pushSnapshot, PushSnapshotRequest.init(decoding:)) { call, request in
            let target = request.peer.map { "member \($0)" } ?? "all members"
            audit.serve(call, .maintenance, scope + "send a snapshot to \(target)") { call in
                node.pushSnapshot(to: request.peer) { Self.answer(call, $0) }
            }
        }
        table.register(ClientMethods.readSnapshot, ReadSnapshotRequest.init(decoding:)) { call, request in
            guard !isWitness else {
                let reason = "node \(node.status.id) is a witness and holds no data; save from another member"
                return call.fail(RPCStatus(RaftError(.snapshotFailed, reason)))
            }
            // It hears of no further revocation, so its caller may be revoked too.
            if let fence = shared.routes.main.fence {
                return call.fail(RPCStatus(refusing: "this member is shut out: \(fence)"))
            }
            let action = scope + "read snapshot \(request.id)"
            guard audit.isNew(action, by: call.principal) || request.offset == 0 else { return read(request, call) }
            audit.serve(call, .backup, action) { read(request, $0) }
        }
        table.registerCertificates(shared)
        table.register(ClientMethods.listSessions, ListSessionsRequest.init(decoding:)) { call, _ in
            let status = node.status
            node.sessions.list { sessions in
                let list = SessionList(
                    sessions: sessions, applied: status.lastApplied, repeatedCount: status.sessions.repeated,
                    refusedCount: status.sessions.refused, expiredCount: status.sessions.expired)
                call.respond(list.encoded())
            }
        }
        table.register(ClientMethods.requestBackupTurn, RequestBackupTurnRequest.init(decoding:), isForwardable: true) {
            call, request in
            let through = call.principal.node.flatMap {
                // Any node's certificate can call this directly, and would take the turns of those who have data.
                [.voter, .learner].contains(PeerStanding(of: $0, in: node.status.configuration))
                    ? backupTurns.request(by: $0, request, node.status, now: shared.loop.now) : nil
            }
            call.respond(RequestBackupTurnResponse(through: through).encoded())
        }
        table.register(ClientMethods.transferLeadership, TransferLeadershipRequest.init(decoding:)) { call, request in
            let target = request.target.map { "member \($0)" } ?? "any member"
            audit.serve(call, .leadership, scope + "transfer the leadership to \(target)") { call in
                node.leadership.transfer(to: request.target) { result in
                    call.answer(result) { _ in TransferLeadershipResponse().encoded() }
                }
            }
        }
        registerDifferences(in: &table)
        table.onRefusal = audit.recordRefusal(of:_:)
        return isWitness ? table : table.behind(node.gate)
    }
}

extension ServiceTable {
    package mutating func registerCertificates(_ shared: SharedServices) {
        register(ClientMethods.addRevocations, AddRevocationsRequest.init(decoding:)) { shared.addRevocations($0, $1) }
        register(ClientMethods.readRevocations, ReadRevocationsRequest.init(decoding:)) {
            shared.readRevocations($0, $1)
        }
        let (certificates, audit) = (shared.certificates, shared.audit)
        register(ClientMethods.reloadCertificates, ReloadCertificatesRequest.init(decoding:)) { call, _ in
            audit.serve(call, .certificates, "reload the certificates, lists and rules") { call in
                certificates.reload("requested by \(call.principal)") { result in
                    switch result {
                    case .success(let dropped):
                        let response = ReloadCertificatesResponse(
                            certificates: .init(certificates.status), droppedCount: UInt64(dropped.count))
                        call.respond(response.encoded())
                    case .failure(let error):
                        call.fail(RPCStatus(refusing: "kept the certificates in use: \(error.message)"))
                    }
                }
            }
        }
    }
}

extension AdminService {
    private func registerDifferences(in table: inout ServiceTable) {
        table.register(ClientMethods.acceptState) { call in
            let action = scope + "accept the state of member \(node.settings.id), and give up the answers that differ"
            audit.serve(call, .application, action) { call in
                node.acceptState(within: Self.patience(of: call)) { result in call.answer(result) { _ in [] } }
            }
        }
        table.register(ClientMethods.resumeWrites) { call in
            audit.serve(call, .application, scope + "end the stop of writes") { call in
                node.resumeWrites(within: Self.patience(of: call)) { result in call.answer(result) { _ in [] } }
            }
        }
    }

    /// Ends before the caller gives up, so that it hears what the change waits for.
    private static func patience(of call: ServerCall) -> Duration { (call.timeout ?? .seconds(60)) * 0.9 }

    private func read(_ request: ReadSnapshotRequest, _ call: ServerCall) {
        snapshots.read(request.id, at: request.offset) { result in
            switch result {
            case .success(let piece): call.respond(piece.encoded())
            case .failure(let error): call.fail(RPCStatus(error))
            case nil:
                call.fail(
                    RPCStatus(
                        .notFound, "node \(node.status.id) has no snapshot \(request.id); save a newer one"))
            }
        }
    }

    /// A new leader may not have applied what its predecessor has acknowledged, and an old one may have been replaced. A
    /// linearizable read rules out both.
    private func makeSnapshot(_ request: TriggerSnapshotRequest, for call: ServerCall) {
        let build: @Sendable () -> Void = {
            node.triggerSnapshot { built in
                if request.mustBeComplete, case .success(let manifest) = built { snapshots.keepOpen(manifest.id) }
                Self.answer(call, built)
            }
        }
        guard request.mustBeComplete else { return node.afterCatchingUp(build) }
        let half = (call.timeout ?? .seconds(10)) / 2
        let timeout = request.confirmationTimeout > .zero ? min(request.confirmationTimeout, half) : half
        node.readState(.linearizable, timeout: timeout) { _ in
            build()
        } failure: { error in
            let text = "node \(node.settings.id) cannot confirm that it has every acknowledged write: \(error.message)"
            call.fail(RPCStatus(RaftError(.unavailable, text)))
        }
    }

    private static func answer(_ call: ServerCall, _ result: Result<SnapshotManifest, RaftError>) {
        call.answer(result) { SnapshotSummary(id: $0.id, last: $0.last, byteCount: $0.byteCount).encoded() }
    }
}
