internal import Raft
internal import RaftProtocol
internal import RaftTransport

/// Implements the methods of Protos/admin.proto.
struct AdminService<Machine: StateMachine>: Sendable {
    let node: RaftNode<Machine>
    let snapshots: SnapshotReads
    let audit: AuditLog
    let certificates: NodeCertificates
    let activity: @Sendable () -> MemberStatus.Activity?
    /// Nil if this node makes no regular backups.
    let backups: BackupMaker?
    /// Gives the other members their turns to make a backup.
    let backupTurns: BackupTurns
    let isWitness: Bool
    let holdsVersion: Bool
    let now: @Sendable () -> Instant
    /// Nil unless the node runs an application.
    var application: (@Sendable () -> ApplicationStatus?)?
    /// What the audit log says before an action.
    var scope = ""

    /// - Parameter own: the methods of the state machine's service.
    func table(besides own: ServiceTable = ServiceTable()) -> ServiceTable {
        var table = own
        for method in [ClientMethods.listAgenda, ClientMethods.repairAgenda] where application == nil {
            table.register(method) { call in
                let status = node.status
                call.fail(
                    isWitness
                        ? RPCStatus(RaftError(.notLeader, "node \(status.id) is a witness", leader: status.leader))
                        : RPCStatus(
                            refusing: "node \(status.id) runs no application, so it has no time, timers or effects"))
            }
        }
        table.register(ClientMethods.status) { call in
            do throws(RPCStatus) {
                _ = try StatusRequest(decoding: call.request)
                var status = MemberStatus(node.status)
                status.certificates = MemberStatus.Certificates(certificates.status)
                status.release = Release.description
                status.unavailableReason = node.unavailableReason
                status.holdsVersion = holdsVersion
                status.activity = activity()
                status.backups = backups?.status
                status.application = application?()
                call.respond(status.encoded())
            } catch {
                call.fail(error)
            }
        }
        // Members forward it for clients of etcd, which do not look for the leader.
        table.registerForwardable(ClientMethods.changeMembership) { call in
            do throws(RPCStatus) {
                let change = try ChangeMembershipRequest(decoding: call.request)
                let request = Self.recordable(change.request, in: node.status.configuration)
                let recordsPlace = if case .add = request { true } else { false }
                audit.serve(call, .members, scope + request.action + (change.forced ? ", by force" : "")) { call in
                    node.membership.perform(
                        request, blocking: change.waiting, forced: change.forced, ifUnchangedSince: change.seen,
                        timeout: call.timeout
                    ) { result in
                        switch result {
                        case .success: call.respond(ChangeMembershipResponse(hasRecordedPlace: recordsPlace).encoded())
                        case .failure(let error): call.fail(RPCStatus(error))
                        }
                    }
                }
            } catch {
                call.fail(error)
            }
        }
        table.register(ClientMethods.triggerSnapshot) { call in
            do throws(RPCStatus) {
                _ = try TriggerSnapshotRequest(decoding: call.request)
                audit.serve(call, .maintenance, scope + "make a snapshot") { call in
                    node.triggerSnapshot { Self.answer(call, $0) }
                }
            } catch {
                call.fail(error)
            }
        }
        table.register(ClientMethods.pushSnapshot) { call in
            do throws(RPCStatus) {
                let request = try PushSnapshotRequest(decoding: call.request)
                let target = request.peer.map { "member \($0)" } ?? "all members"
                audit.serve(call, .maintenance, scope + "send a snapshot to \(target)") { call in
                    node.pushSnapshot(to: request.peer) { Self.answer(call, $0) }
                }
            } catch {
                call.fail(error)
            }
        }
        table.register(ClientMethods.readSnapshot) { call in
            do throws(RPCStatus) {
                let request = try ReadSnapshotRequest(decoding: call.request)
                guard !isWitness else {
                    throw RPCStatus(
                        RaftError(
                            .snapshotFailed,
                            "node \(node.status.id) is a witness and holds no data; save from another member"))
                }
                let action = scope + "read snapshot \(request.id)"
                guard audit.isNew(action, by: call.principal) || request.offset == 0 else { return read(request, call) }
                audit.serve(call, .backup, action) { read(request, $0) }
            } catch {
                call.fail(error)
            }
        }
        table.registerReload(of: certificates, audit)
        table.register(ClientMethods.listSessions) { call in
            do throws(RPCStatus) {
                _ = try ListSessionsRequest(decoding: call.request)
                let status = node.status
                node.listSessions { sessions in
                    let list = SessionList(
                        sessions: sessions, applied: status.lastApplied, repeatedCount: status.sessions.repeated,
                        refusedCount: status.sessions.refused, expiredCount: status.sessions.expired)
                    call.respond(list.encoded())
                }
            } catch {
                call.fail(error)
            }
        }
        table.registerForwardable(ClientMethods.requestBackupTurn) { call in
            do throws(RPCStatus) {
                let request = try RequestBackupTurnRequest(decoding: call.request)
                let through = call.principal.node.flatMap {
                    // Any node's certificate can call this directly, and would take the turns of those who have data.
                    [.voter, .learner].contains(PeerStanding(of: $0, in: node.status.configuration))
                        ? backupTurns.request(by: $0, request, node.status, now: now()) : nil
                }
                call.respond(RequestBackupTurnResponse(through: through).encoded())
            } catch {
                call.fail(error)
            }
        }
        table.register(ClientMethods.transferLeadership) { call in
            do throws(RPCStatus) {
                let request = try TransferLeadershipRequest(decoding: call.request)
                let target = request.target.map { "member \($0)" } ?? "any member"
                audit.serve(call, .leadership, scope + "transfer the leadership to \(target)") { call in
                    node.leadership.transfer(to: request.target) { result in
                        switch result {
                        case .success: call.respond(TransferLeadershipResponse().encoded())
                        case .failure(let error): call.fail(RPCStatus(error))
                        }
                    }
                }
            } catch {
                call.fail(error)
            }
        }
        table.onRefusal = audit.recordRefusal(of:_:)
        return isWitness ? table : table.behind(node.gate)
    }
}

extension ServiceTable {
    mutating func registerReload(of certificates: NodeCertificates, _ audit: AuditLog) {
        register(ClientMethods.reloadCertificates) { call in
            do throws(RPCStatus) {
                _ = try ReloadCertificatesRequest(decoding: call.request)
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
            } catch {
                call.fail(error)
            }
        }
    }
}

extension AdminService {
    /// A cluster of the first version can add a member, but cannot record its place. The answer says so.
    private static func recordable(
        _ request: ConfigurationRequest, in configuration: ClusterConfiguration?
    ) -> ConfigurationRequest {
        guard let configuration, configuration.policy.version < .places else { return request }
        return request.membership.map { .membership($0) } ?? request
    }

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

    private static func answer(_ call: ServerCall, _ result: Result<SnapshotManifest, RaftError>) {
        switch result {
        case .success(let manifest):
            call.respond(
                SnapshotSummary(id: manifest.id, last: manifest.last, byteCount: manifest.byteCount).encoded())
        case .failure(let error): call.fail(RPCStatus(error))
        }
    }
}

extension MemberStatus.Certificates {
    init(_ status: TLSStatus) {
        let now = TLSContext.now
        self.init(
            identity: status.principal.uri, notAfter: status.chainNotAfter,
            daysLeft: TLSStatus.days(until: status.chainNotAfter, from: now),
            authorityNotAfter: status.authorityNotAfter,
            listNextUpdate: status.listNextUpdate, revokedCount: UInt64(status.revokedCount),
            reloadCount: UInt64(status.reloadCount), failureCount: UInt64(status.failureCount),
            droppedCount: UInt64(status.droppedCount), problem: status.problem(now: now))
    }
}

extension MemberStatus {
    init(_ status: NodeStatus) {
        let configuration = status.configuration
        self.init(
            id: status.id, cluster: status.cluster, role: status.role.rawValue, term: status.currentTerm,
            leader: status.leader, last: status.last, commit: status.commitIndex, applied: status.lastApplied,
            snapshot: status.snapshot?.last.index ?? .zero,
            members: configuration?.members.map { member in
                let address = MemberAddress(member.address)
                var shown = Member(
                    id: member.id, address: address.client, isVoter: configuration?.isVoter(member.id) ?? false,
                    incarnation: member.incarnation, preference: member.preference,
                    isPromotedWhenReady: member.isPromotedWhenReady)
                shown.peerAddress = address.peer
                shown.zone = member.zone
                shown.isWitness = member.isWitness
                shown.isStandby = member.isStandby
                return shown
            } ?? [],
            configuration: status.configurationID, isJoint: configuration?.isJoint ?? false,
            isRemoved: status.isRemoved,
            peers: status.peers.map {
                var peer = Peer(
                    id: $0.id, matchIndex: $0.matchIndex, isReachable: $0.isReachable, heardBefore: $0.sinceHeard,
                    steadyFor: $0.steadyFor)
                peer.failure = $0.lastFailure
                peer.roundTrip = $0.roundTrip
                peer.incompatibility = $0.incompatibility
                peer.stall = $0.stall
                return peer
            },
            failureTolerance: status.failureTolerance,
            transfer: status.transfer.map { Transfer(target: $0.target, isTold: $0.isTold, lag: $0.lag) },
            logShortage: status.logShortage?.message, stopReason: status.stopReason?.message)
        copies = status.copies
        repairs = status.repairs
        differingMembers = status.differingMembers
        comparedIndex = status.comparedIndex
        noLeaderReason = status.noLeaderReason
        policy = configuration?.policy ?? .init()
        leaseWindow = configuration?.leaseWindow
        supportedVersion = .newest
    }
}
