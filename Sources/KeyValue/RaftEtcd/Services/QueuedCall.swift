internal import Raft
internal import RaftTransport

/// A call that waits for its turn: for a lock, or for the leadership of an election.
///
/// Each caller has a key below the name, and the oldest key has its turn. The others watch only the key before theirs, so
/// that one call wakes up when a key is deleted. If the client leaves earlier, its key is removed.
final class QueuedCall: MessageStreamHandler {
    typealias Decode = @Sendable ([UInt8]) throws(RPCStatus) -> QueueRequest
    typealias Respond = @Sendable (QueuePlace, EtcdHeader) -> [UInt8]

    private enum Phase {
        case idle
        /// The lease and the key are being created.
        case entering
        /// The key exists, and the one before it is watched, if there is one. The place is nil if it must stay when the
        /// client leaves.
        case waiting(QueuePlace?, ServiceWatch?)
        /// The call was answered, or the client has left.
        case over
    }
    private struct Claim {
        let isLock: Bool
        var place: QueuePlace
        /// The revision of the first transaction.
        let revision: Int64
        /// Whether this call has created the key. Otherwise the client may have its turn already, from an earlier call with
        /// the same lease.
        let isNew: Bool
        /// Whether there was an older key.
        var hasWaited = false

        /// What must be removed if the client leaves.
        var removable: QueuePlace? { isNew || hasWaited ? place : nil }
    }
    private let phase = Locked(Phase.idle)
    private let stream: MessageStream
    private let backend: any EtcdBackend
    /// The client's timeout is for the whole call, and not for one step.
    private let caller: EtcdCaller
    private let decode: Decode
    private let respond: Respond

    init(_ stream: MessageStream, _ backend: any EtcdBackend, _ decode: @escaping Decode, respond: @escaping Respond) {
        self.stream = stream
        self.backend = backend
        caller = EtcdCaller(stream.caller.principal, timeout: nil)
        self.decode = decode
        self.respond = respond
    }

    func received(_ message: [UInt8]) {
        let isFirst = phase.withLock { phase in
            guard case .idle = phase else { return false }
            phase = .entering
            return true
        }
        guard isFirst else { return }
        do throws(RPCStatus) {
            let request = try decode(message)
            backend.session(request.lease, for: caller, attempts: waitingAttempts) { [self] result in
                switch result {
                case .success(let lease): enter(request, lease)
                case .failure(let error): fail(error)
                }
            }
        } catch {
            fail(error)
        }
    }

    func receivedAll() {
        guard case .idle = phase.withLock({ $0 }) else { return }
        stream.end(RPCStatus(.internal, "the call has no complete request"))
    }

    func messageLeft() {}
    func ended() { leave() }

    // MARK: The key

    private func enter(_ request: QueueRequest, _ lease: Int64) {
        guard case .entering = phase.withLock({ $0 }) else { return }
        let key = request.name + Array("/\(String(lease, radix: 16))".utf8)
        var put = EtcdPutRequest(key: key, value: request.value ?? [])
        put.lease = lease
        let creation = EtcdTransaction(
            [EtcdComparison(.single(key), .createRevision(0))], success: [.put(put)],
            failure: [.range(EtcdRangeRequest(.single(key)))])
        backend.transact(creation, for: caller, attempts: waitingAttempts) { [self] result in
            switch result {
            case .failure(let error): fail(error)
            case .success(let response):
                // The key of a new lease can only be that of a first attempt.
                let isNew = response.succeeded || request.lease == 0
                let place = QueuePlace(name: request.name, key: key, revision: response.revision, lease: lease)
                var claim = Claim(
                    isLock: request.value == nil, place: place, revision: response.revision, isNew: isNew)
                var value = request.value
                if !response.succeeded {
                    guard case .range(let found)? = response.results.first, let entry = found.entries.first else {
                        return fail(EtcdError.unexpectedAnswer)
                    }
                    claim.place.revision = entry.createRevision
                    value = entry.value
                }
                guard begin(claim) else { return remove(claim.removable) }
                if let wanted = request.value, wanted != value { proclaim(wanted, claim) } else { checkTurn(claim) }
            }
        }
    }

    /// - Returns: false if the client has left.
    private func begin(_ claim: Claim, _ watch: ServiceWatch? = nil) -> Bool {
        phase.withLock { phase in
            if case .over = phase { return false }
            phase = .waiting(claim.removable, watch)
            return true
        }
    }

    private func proclaim(_ value: [UInt8], _ claim: Claim) {
        backend.proclaim(value, by: claim.place, for: caller, attempts: waitingAttempts) { [self] result in
            switch result {
            case .success: checkTurn(claim)
            case .failure(let error): fail(error)
            }
        }
    }

    // MARK: The turn

    /// Answers the call if no older key exists, and waits for the end of the newest of them otherwise.
    private func checkTurn(_ claim: Claim) {
        var older = EtcdRangeRequest(EtcdKeys(queue: claim.place.name))
        (older.target, older.order, older.limit) = (.createRevision, .descending, 1)
        older.maximumCreateRevision = claim.place.revision - 1
        older.wantsKeysOnly = true
        var own = EtcdRangeRequest(.single(claim.place.key))
        own.wantsKeysOnly = true
        let look = EtcdTransaction(success: [.range(older), .range(own)])
        backend.transact(look, for: caller, attempts: waitingAttempts) { [self] result in
            switch result {
            case .failure(let error): fail(error)
            case .success(let response):
                guard case .range(let older)? = response.results.first, case .range(let own)? = response.results.last
                else { return fail(EtcdError.unexpectedAnswer) }
                guard own.entries.first?.createRevision == claim.place.revision else {
                    // The lease has ended, or somebody has deleted the key.
                    return fail(claim.isLock ? EtcdError.sessionExpired : EtcdError.notElected)
                }
                if let previous = older.entries.first {
                    return wait(for: previous.key, after: response.revision, claim)
                }
                // Like etcd, where only the answer to a lock tells when the wait was over.
                succeed(claim.place, at: claim.isLock && claim.hasWaited ? response.revision : claim.revision)
            }
        }
    }

    private func wait(for previous: [UInt8], after revision: Int64, _ earlier: Claim) {
        var claim = earlier
        claim.hasWaited = true
        let watch = ServiceWatch(for: stream) { [self, claim] watch, news in
            switch news {
            case .changed(let batch):
                guard batch.events.contains(where: \.isDeletion) else { return watch.consumed(batch.byteCount) }
                watch.cancel()
            case .ended(.failed(let error)) where error.code != .unavailable: return fail(error)
            // There was no leader for a while, or the history is gone. Another look tells whether the key still exists.
            case .ended: break
            }
            checkTurn(claim)
        }
        guard begin(claim, watch) else { return }
        var deletion = EtcdWatchRequest(.single(previous), startRevision: revision + 1)
        deletion.skipsPuts = true
        watch.begin(deletion, at: backend, for: caller)
    }

    // MARK: The end

    private func succeed(_ place: QueuePlace, at revision: Int64) {
        guard case .waiting = end() else { return }
        stream.send(respond(place, backend.header.at(revision)))
        stream.end()
    }

    private func fail(_ error: RPCStatus) {
        leave()
        stream.end(error.withoutCode)
    }

    /// Ends the call without success, and removes its key.
    private func leave() {
        guard case .waiting(let place, let watch) = end() else { return }
        watch?.cancel()
        remove(place)
    }

    /// Returns the phase before the end.
    private func end() -> Phase {
        phase.withLock { phase in
            defer { phase = .over }
            return phase
        }
    }

    private func remove(_ place: QueuePlace?) {
        guard let place else { return }
        // The call counts for the client's limit until then. Otherwise a client could begin and cancel any number of them.
        backend.remove(place, for: caller, attempts: waitingAttempts) { [self] _ in withExtendedLifetime(self) {} }
    }
}
