internal import RaftStorage

/// Both ends of the service `Backups`. Every host answers it, also one that makes no backups itself.
package final class HostBackupService<Machine: StateMachine>: BackupOrigin {
    typealias Reply = HostCalls.Reply
    private static var pageCount: Int { 4000 }

    let host: GroupHost<Machine>
    private let calls: HostCalls
    private let turns = Locked((rules: BackupTurnRules(), term: Term(1), askedAt: Instant.zero))
    /// The snapshot that each host is reading.
    private let readings = Locked<[NodeID: SnapshotReads]>([:])
    /// The snapshots of one moment that wait until the host reads them.
    private let cuts = Locked<[Cut: (reader: any SnapshotReader, marks: DeliveryProgress, loop: any Loop)]>([:])
    private struct Cut: Hashable {
        let caller: NodeID
        let group: String
    }
    private let receivers: @Sendable (_ group: String) -> (any BatchReceiver)?

    package init(
        _ host: GroupHost<Machine>, _ calls: HostCalls,
        receivers: @escaping @Sendable (String) -> (any BatchReceiver)?
    ) {
        self.host = host
        self.calls = calls
        self.receivers = receivers
    }

    package var generation: UInt64? { host.generation.id }

    /// Every service that was never restored has generation 0, so its identity tells its backups from those of another.
    var backupOwner: UInt64? { host.generation.id == 0 ? host.service : nil }

    package func owner(of manifest: SnapshotManifest) -> UInt64? { manifest.configuration.historyID }

    package func isCurrent(_ index: LogIndex, owner: UInt64?) -> Bool {
        host.generation.backupIndexes.contains(index) && owner == backupOwner
    }

    package func prepare(_ done: @escaping @Sendable (@escaping BackupJob.Open) -> Void) {
        done { try GroupCollector(self, $0, id: .random(in: .min ... .max)) }
    }

    // MARK: Asking

    package func requestTurn(
        _ report: RequestBackupTurnRequest, _ done: @escaping @Sendable (Result<Bool, RaftError>) -> Void
    ) {
        host.loop.post(
            Block { [self] in
                call(
                    host.backupSurvey.coordinator, HostMethods.requestTurn, BackupStep(turn: report),
                    within: .seconds(10)
                ) {
                    // After a failure, the next report follows soon.
                    done(.success((try? RequestBackupTurnResponse(decoding: $0.get()))?.through != nil))
                }
            })
    }

    /// - Parameter timeout: applies only to other hosts.
    func call(
        _ other: NodeID, _ method: Method, _ request: BackupStep, within timeout: Duration, _ reply: @escaping Reply
    ) {
        var request = request
        request.generation = host.generation.id
        guard other != host.id else { return serve(method, request, for: other, reply) }
        calls.call(other, method, request.encoded(), within: timeout, reply)
    }

    // MARK: Answering

    /// What ``serve(_:)`` answers.
    package var methods: [Method] {
        [
            HostMethods.requestTurn, HostMethods.listGroups, HostMethods.buildSnapshot, HostMethods.readSnapshot,
            HostMethods.readMarks, HostMethods.pauseMessages, HostMethods.keepSnapshot, HostMethods.openSnapshot,
        ]
    }

    @Sendable package func serve(_ call: ServerCall) {
        call.answering { () throws(RPCStatus) in
            serve(call.method, try BackupStep(decoding: call.request), for: call.principal.node ?? 0) { result in
                do throws(RPCStatus) { call.respond(try result.get()) } catch { call.fail(error) }
            }
        }
    }

    private func serve(_ method: Method, _ request: BackupStep, for caller: NodeID, _ reply: @escaping Reply) {
        do throws(RPCStatus) {
            guard request.generation == host.generation.id else {
                throw RPCStatus(.failedPrecondition, host.generation.refusal(of: request.generation, on: caller))
            }
            switch method {
            case HostMethods.requestTurn:
                guard let report = request.turn else { throw RPCStatus(.invalidArgument, "the field turn is missing") }
                let isTurn = isTurn(of: caller, report)
                reply(.success(RequestBackupTurnResponse(through: isTurn ? 1 : nil).encoded()))
            case HostMethods.listGroups:
                host.loop.post(
                    Block { [host] in
                        let names = host.knownNames.filter { $0 > request.group }.sorted().prefix(Self.pageCount)
                        reply(.success(KnownGroups(names: Array(names), hosts: host.knownHosts).encoded()))
                    })
            case HostMethods.buildSnapshot: build(request.group, for: caller, reply)
            case HostMethods.readSnapshot:
                guard let piece = request.read else { throw RPCStatus(.invalidArgument, "the field read is missing") }
                read(piece, for: caller, reply)
            case HostMethods.readMarks:
                try receiver(of: request.group).progress { reply($0.map(\.response).mapError { RPCStatus($0) }) }
            case HostMethods.pauseMessages:
                try receiver(of: request.group).pause { reply($0.map(\.response).mapError { RPCStatus($0) }) }
            case HostMethods.keepSnapshot: try cut(request.group, for: caller, reply)
            case HostMethods.openSnapshot: try openCut(of: request.group, with: request.marks, for: caller, reply)
            default: throw RPCStatus(.unimplemented, "an unknown step of a backup")
            }
        } catch {
            reply(.failure(error))
        }
    }

    private func isTurn(of caller: NodeID, _ report: RequestBackupTurnRequest) -> Bool {
        let now = host.loop.now
        return turns.withLock { turns in
            // Another host has given the turns meanwhile, so this one must hear all reports first.
            if now - turns.askedAt > max(BackupTurnRules.pause(report.interval) * 3, .seconds(30)) {
                turns.term = turns.term.next
            }
            turns.askedAt = now
            // No host has more to do than the others, so none counts as the leader.
            return turns.rules.isTurn(of: caller, report, leader: 0, term: turns.term, now: now)
        }
    }

    private func build(_ name: String, for caller: NodeID, _ reply: @escaping Reply) {
        guard let group = host.group(name) else { return reply(.failure(RPCStatus(.notFound, "it has no replica"))) }
        let hasActors = receivers(name) != nil
        @Sendable func begin(_ built: Result<SnapshotManifest, RaftError>) {
            do {
                let id = try built.get().id
                guard try !hasActors || DeliveryProgress(in: group.snapshots.reader(of: id)).isEmpty else {
                    throw RaftError(
                        .invalidConfiguration,
                        "its actors have begun to send each other messages, so the next backup saves all groups at once"
                    )
                }
                readings.withLock { $0[caller] = SnapshotReads(group.snapshots, on: group.reads) }
                read(ReadSnapshotRequest(id: id, offset: 0), for: caller, reply)
            } catch {
                reply(.failure(RPCStatus(RaftError(error, or: .storage))))
            }
        }
        group.node.readState(.linearizable, timeout: host.template.electionTimeout.upperBound * 5, forClient: true) {
            _ in
            group.node.triggerSnapshot { built in group.reads.post(Block { begin(built) }) }
        } failure: {
            reply(.failure(RPCStatus($0)))
        }
    }

    private func receiver(of name: String) throws(RPCStatus) -> any BatchReceiver {
        guard let receiver = receivers(name) else { throw RPCStatus(.notFound, "it has no replica") }
        return receiver
    }

    private func cut(_ name: String, for caller: NodeID, _ reply: @escaping Reply) throws(RPCStatus) {
        guard let group = host.group(name) else { throw RPCStatus(.notFound, "it has no replica") }
        let key = Cut(caller: caller, group: name)
        @Sendable func keep(_ built: Result<SnapshotManifest, RaftError>) {
            do {
                let reader = try group.snapshots.reader(of: built.get().id)
                let marks = try DeliveryProgress(in: reader)
                cuts.withLock { $0[key] = (reader, marks, group.reads) }
                // The caller may never come back.
                host.loop.after(
                    .seconds(6 * 3600),
                    Block { [cuts, id = reader.manifest.id] in
                        cuts.withLock { if $0[key]?.reader.manifest.id == id { $0[key] = nil } }
                    })
                reply(.success(marks.response))
            } catch {
                reply(.failure(RPCStatus(RaftError(error, or: .storage))))
            }
        }
        try receiver(of: name).saveAndResume { built in group.reads.post(Block { keep(built) }) }
    }

    /// - Parameter checked: the marks that the caller has accepted. A late call of an earlier attempt may have replaced them.
    private func openCut(
        of name: String, with checked: [UInt8], for caller: NodeID, _ reply: @escaping Reply
    ) throws(RPCStatus) {
        let key = Cut(caller: caller, group: name)
        guard let (reader, marks, loop) = cuts.withLock({ $0.removeValue(forKey: key) }), marks.encoded == checked
        else { throw RPCStatus(.notFound, "its snapshot is gone") }
        readings.withLock { $0[caller] = SnapshotReads(reader, on: loop) }
        read(ReadSnapshotRequest(id: reader.manifest.id, offset: 0), for: caller, reply)
    }

    private func read(_ request: ReadSnapshotRequest, for caller: NodeID, _ reply: @escaping Reply) {
        let gone = RPCStatus(.notFound, "snapshot \(request.id) is gone")
        guard let reads = readings.withLock({ $0[caller] }) else { return reply(.failure(gone)) }
        reads.read(request.id, at: request.offset) { result in
            reply(result?.map { $0.encoded() }.mapError { RPCStatus($0) } ?? .failure(gone))
        }
    }
}

extension DeliveryProgress {
    fileprivate var response: [UInt8] { MarksResponse(marks: encoded).encoded }
}
