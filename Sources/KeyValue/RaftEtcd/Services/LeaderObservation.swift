internal import DequeModule
internal import Raft
internal import RaftTransport

/// Tells a client who leads an election, and everything that the leaders proclaim.
///
/// It reads who leads, and then watches that leader's key until its end. Without a leader it watches the keys of all who
/// may become one.
final class LeaderObservation: MessageStreamHandler {
    private struct State {
        var election: [UInt8]?
        var watch: ServiceWatch?
        /// For each message that has not left this process: what its watch gets back then.
        var leaving = Deque<(watch: ServiceWatch, byteCount: Int)?>()
        /// Whether the leader has gone while messages were waiting. A slow client hears only of the leader at the time
        /// when it has read them.
        var needsLeader = false
        /// The last leader that was sent, and the revision of its value.
        var sent: (key: [UInt8], revision: Int64) = ([], 0)
        var hasEnded = false
    }
    private let state = Locked(State())
    private let stream: MessageStream
    private let backend: any EtcdBackend
    /// The client's timeout is for the whole stream.
    private let caller: EtcdCaller

    init(_ stream: MessageStream, _ backend: any EtcdBackend) {
        self.stream = stream
        self.backend = backend
        caller = EtcdCaller(stream.caller.principal, timeout: nil, requiresLeader: stream.caller.requiresLeader)
    }

    func received(_ message: [UInt8]) {
        do throws(RPCStatus) {
            let election = try LeaderRequest.decode(message)
            let isFirst = state.withLock { state in
                defer { state.election = state.election ?? election }
                return state.election == nil
            }
            if isFirst { findLeader(of: election) }
        } catch {
            fail(error)
        }
    }

    /// In the JSON gateway, an empty body stands for an empty request.
    func receivedAll() { if state.withLock({ $0.election }) == nil { received([]) } }

    func messageLeft() {
        let (left, election) = state.withLock { state -> ((watch: ServiceWatch, byteCount: Int)?, [UInt8]?) in
            let left = state.leaving.popFirst() ?? nil
            guard state.needsLeader, state.leaving.isEmpty else { return (left, nil) }
            state.needsLeader = false
            return (left, state.election)
        }
        left?.watch.consumed(left?.byteCount ?? 0)
        if let election { findLeader(of: election) }
    }

    func ended() {
        let old = state.withLock { state in
            defer { state = State(election: state.election, hasEnded: true) }
            return state
        }
        old.watch?.cancel()
    }

    private func fail(_ error: RPCStatus) {
        // Only the loss of the leader has a code here, for those who want to hear of it.
        stream.end(caller.requiresLeader && error == EtcdError.noLeader ? error : error.withoutCode)
    }

    // MARK: Leaders

    private func findLeader(of election: [UInt8]) {
        backend.leader(of: election, for: caller, attempts: waitingAttempts) { [self] result in
            switch result {
            case .failure(let error): fail(error)
            case .success((let leader?, let revision)):
                send(leader, at: revision)
                watch(.single(leader.key), after: revision)
            case .success((nil, let revision)): watch(EtcdKeys(queue: election), after: revision)
            }
        }
    }

    /// - Parameter keys: that of the leader, or those of all who may become one.
    private func watch(_ keys: EtcdKeys, after revision: Int64) {
        let position = Locked(revision)
        let watch = ServiceWatch(for: stream) { [self] watch, news in
            switch news {
            case .changed(let batch):
                position.withLock { $0 = max($0, batch.completeRevision) }
                if case .single = keys { followed(watch, batch) } else { awaited(watch, batch) }
            case .ended(.compacted): leaderIsGone()
            case .ended(.failed(let error)):
                guard error.code == .unavailable, !caller.requiresLeader else { return fail(error) }
                resume(keys, after: position.withLock { $0 })
            }
        }
        let isOpen = state.withLock { state in
            if !state.hasEnded { state.watch = watch }
            return !state.hasEnded
        }
        guard isOpen else { return }
        watch.begin(EtcdWatchRequest(keys, startRevision: revision + 1), at: backend, for: caller)
    }

    /// Continues a watch after a time without a leader.
    private func resume(_ keys: EtcdKeys, after revision: Int64) {
        // This waits for the next leader, and fails if the node has stopped.
        var count = EtcdRangeRequest(keys)
        count.wantsCountOnly = true
        let probe = EtcdTransaction(success: [.range(count)])
        backend.transact(probe, for: caller, attempts: waitingAttempts) { [self] result in
            switch result {
            case .success: watch(keys, after: revision)
            case .failure(let error): fail(error)
            }
        }
    }

    /// Handles changes of the keys of all who may become the leader. The first one to arrive is the leader.
    private func awaited(_ watch: ServiceWatch, _ batch: EtcdEventBatch) {
        guard let leader = batch.events.first(where: { !$0.isDeletion })?.entry else {
            return watch.consumed(batch.byteCount)
        }
        watch.cancel()
        send(leader, at: leader.modRevision)
        self.watch(.single(leader.key), after: leader.modRevision)
    }

    /// Handles changes of the leader's key.
    private func followed(_ watch: ServiceWatch, _ batch: EtcdEventBatch) {
        let values = batch.events.prefix { !$0.isDeletion }.map(\.entry)
        for (number, value) in values.enumerated() {
            let isLast = number == values.count - 1
            send(
                value, at: max(batch.completeRevision, value.modRevision),
                consuming: isLast ? (watch, batch.byteCount) : nil)
        }
        if values.count < batch.events.count {
            watch.cancel()
            leaderIsGone()
        } else if values.isEmpty {
            watch.consumed(batch.byteCount)
        }
    }

    private func leaderIsGone() {
        let election = state.withLock { state in
            state.needsLeader = !state.leaving.isEmpty
            return state.needsLeader ? nil : state.election
        }
        if let election { findLeader(of: election) }
    }

    private func send(
        _ leader: EtcdKeyValue, at revision: Int64, consuming: (watch: ServiceWatch, byteCount: Int)? = nil
    ) {
        let isNew = state.withLock { state in
            // After an interruption, values can come twice.
            guard !state.hasEnded, state.sent.key != leader.key || state.sent.revision < leader.modRevision else {
                return false
            }
            state.sent = (leader.key, leader.modRevision)
            state.leaving.append(consuming)
            return true
        }
        guard isNew else {
            consuming?.watch.consumed(consuming?.byteCount ?? 0)
            return
        }
        stream.send(backend.header.at(revision).response { $0.put(2, leader) })
    }
}
