internal import NIOCore
internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

extension EtcdStore {
    func watch(
        _ request: EtcdWatchRequest, for caller: EtcdCaller, _ observer: any EtcdWatchObserver
    ) -> any EtcdWatch {
        EtcdStoreWatch(request, caller, self, observer)
    }
}

/// A watch for a client of etcd, on top of the watches of our own clients.
///
/// A node ends those when their reader accepts nothing for half a minute. Clients of etcd do not expect that, so then
/// this one waits until its reader has caught up, and begins another one where the old one has ended.
final class EtcdStoreWatch: EtcdWatch {
    /// Consumed bytes are given back in steps of this size: a quarter of what the node sends ahead.
    private static let returnedBytes: UInt64 = 32 << 10

    /// A message of the node's watch, with its content.
    struct Decoded {
        let message: [UInt8]
        let position: ChangePosition
        let events: [EtcdEvent]
    }
    private struct State {
        /// The node's watch; nil before the beginning, after the end, and while this one waits for its reader.
        var stream: DirectStream?
        var hasBegun = false
        var isWaiting = false
        var isCancelled = false
        /// All changes up to here were delivered; nil before the first message of a watch without a start.
        var position: ChangePosition?
        /// The bytes of the node's watch that were delivered, that the reader has consumed, and that the node knows of.
        var deliveredBytes: UInt64 = 0
        var consumedBytes: UInt64 = 0
        var returnedBytes: UInt64 = 0

        /// - Returns: true, once, if the reader has caught up with a watch that the node has ended.
        mutating func continues() -> Bool {
            guard isWaiting, !isCancelled, consumedBytes >= deliveredBytes else { return false }
            isWaiting = false
            return true
        }
    }
    private let state = Locked(State())
    private let request: EtcdWatchRequest
    private let caller: EtcdCaller
    private let store: EtcdStore
    private let observer: any EtcdWatchObserver

    init(_ request: EtcdWatchRequest, _ caller: EtcdCaller, _ store: EtcdStore, _ observer: any EtcdWatchObserver) {
        self.request = request
        self.caller = caller
        self.store = store
        self.observer = observer
    }

    func begin() {
        if let refusal = store.front.watches.refusal { return ended(refusal) }
        if request.startRevision > 0 {
            // The node checks this when it reads, but etcd refuses such a watch before it announces it.
            do {
                try store.front.published.policy.rights(of: caller.principal.name)?.checkRead(KeyRange(request.keys))
            } catch {
                store.noteRefusal(of: caller.principal, error.reason)
                return observer.watchEnded(.failed(EtcdError.permissionDenied))
            }
            state.withLock { state in
                state.position = ChangePosition(before: UInt64(request.startRevision))
                state.hasBegun = true
            }
            observer.watchBegan(at: store.header.revision)
        }
        open()
    }

    /// Begins a watch at the node, after the changes that were delivered.
    private func open() {
        let position = state.withLock { state in
            (state.deliveredBytes, state.consumedBytes, state.returnedBytes) = (0, 0, 0)
            return state.position
        }
        let order = WatchRequest(
            KeyRange(request.keys), after: position,
            WatchOptions(
                includesPrevious: request.wantsPrevious, includesPuts: !request.skipsPuts,
                includesDeletes: !request.skipsDeletions))
        var table = ServiceTable()
        store.front.watches.offer(&table, observer: observer)
        let stream = DirectService(table, principal: caller.principal).open(order.method) { [self] message in
            received(message)
        } end: { [self] status in
            ended(status)
        }
        let isCancelled = state.withLock { state in
            state.stream = stream
            return state.isCancelled
        }
        if isCancelled {
            stream.leave(RPCStatus(.cancelled, "the client cancelled the watch"))
        } else {
            stream.deliver(order.encoded())
        }
    }

    private func decode(_ message: [UInt8]) -> Decoded? {
        // Arrays with the same storage are compared in constant time.
        if let last = store.lastWatchMessage.withLock({ $0 }), last.message == message { return last }
        guard let response = try? WatchResponse(decoding: message), let changes = try? response.decodedChanges()
        else { return nil }
        let decoded = Decoded(message: message, position: response.position, events: changes.map { EtcdEvent($0) })
        store.lastWatchMessage.withLock { $0 = decoded }
        return decoded
    }

    /// Called on the loop of the node's watches, in the middle of their work. So nothing here may call them.
    private func received(_ message: [UInt8]) {
        guard let response = decode(message) else { return }
        // Clients compare it with the revisions in other headers, which do not count entries without a change.
        let complete = min(Self.completeRevision(response.position), store.revision)
        let isFirst = state.withLock { state in
            state.position = max(state.position ?? response.position, response.position)
            state.deliveredBytes += UInt64(message.count)
            defer { state.hasBegun = true }
            return !state.hasBegun
        }
        if isFirst { observer.watchBegan(at: complete) }
        // With a start in the future, the node also sends what comes before it.
        let wanted = response.events.drop { $0.entry.modRevision < request.startRevision }
        observer.watchChanged(
            EtcdEventBatch(events: Array(wanted), completeRevision: complete, byteCount: message.count))
    }

    private static func completeRevision(_ position: ChangePosition) -> Int64 {
        Int64(clamping: position.ordinal == .max ? position.revision : max(position.revision, 1) - 1)
    }

    private func ended(_ status: RPCStatus?) {
        let (isOver, continues) = state.withLock { state in
            state.stream = nil
            // Without a message the reason is another one: too many watches.
            state.isWaiting = state.deliveredBytes > 0 && status?.code == .resourceExhausted
            return (!state.isCancelled && !state.isWaiting, state.continues())
        }
        if continues { store.eventLoop.execute { [self] in open() } }
        guard isOver else { return }
        if let detail = status?.detail, detail.kind == .compacted {
            return observer.watchEnded(.compacted(first: Int64(clamping: detail.revision) + 1))
        }
        // A node that stops, or was removed, ends its watches.
        let reason = status.map { $0.code == .unavailable ? EtcdError.noLeader : RPCStatus(etcd: $0) }
        guard reason == EtcdError.noLeader, !caller.requiresLeader else {
            return observer.watchEnded(.failed(reason ?? EtcdError.stopped))
        }
        // After "no leader", clients give up the watch. After this error they continue it at another node, and do so at
        // once, so that it must not come too often.
        store.eventLoop.scheduleTask(in: .seconds(1)) { [self] in
            if !state.withLock({ $0.isCancelled }) { observer.watchEnded(.failed(EtcdError.stopped)) }
        }
    }

    func consumed(_ byteCount: Int) {
        let (isDue, continues) = state.withLock { state in
            state.consumedBytes += UInt64(byteCount)
            guard state.stream != nil else { return (false, state.continues()) }
            return (state.consumedBytes - state.returnedBytes >= Self.returnedBytes, false)
        }
        if continues { store.eventLoop.execute { [self] in open() } }
        if isDue { report() }
    }

    /// A watch that lags, or waits for its reader, tells its position when it has caught up.
    func requestProgress() { report(wantsPosition: true) }

    /// Tells the node's watch what the reader has consumed.
    private func report(wantsPosition: Bool = false) {
        store.eventLoop.execute { [self] in
            // Read only here, because the numbers must not arrive in another order.
            let (stream, takenBytes) = state.withLock { state in
                state.returnedBytes = state.consumedBytes
                return (state.stream, state.consumedBytes)
            }
            stream?.deliver(WatchProgress(takenBytes: takenBytes, wantsPosition: wantsPosition).encoded())
        }
    }

    func cancel() {
        let stream = state.withLock { state in
            state.isCancelled = true
            defer { state.stream = nil }
            return state.stream
        }
        guard let stream else { return }
        store.eventLoop.execute { stream.leave(RPCStatus(.cancelled, "the client cancelled the watch")) }
    }
}

extension EtcdEvent {
    fileprivate init(_ change: KeyChange) {
        let previous = change.previous.map { EtcdKeyValue($0) }
        if let entry = change.entry {
            self.init(EtcdKeyValue(entry), previous: previous)
        } else {
            self.init(
                isDeletion: true, EtcdKeyValue(key: change.key, modRevision: Int64(clamping: change.revision)),
                previous: previous)
        }
    }
}
