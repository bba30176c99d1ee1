internal import DequeModule
internal import Raft
internal import RaftTransport

/// The watches of one client on one stream.
///
/// It turns the batches of the store into responses that contain whole revisions: a client that reconnects continues
/// after the last revision of which it has an event.
///
/// Batches wait here as they came, and share their events with other watches. A response is encoded only when the earlier
/// ones have nearly left. If too many batches wait, the store pauses the watches, and reads their events from its history
/// later. So the memory of a stream does not grow with the number of its watches. What waits here counts in the memory
/// account of the connection.
final class WatchSession: MessageStreamHandler {
    /// With `fragment`, the approximate maximum size of a response: etcd's default for a request.
    static let fragmentBytes = 3 << 19
    /// No response is encoded while this much has not left the process.
    static let maximumUnsentBytes = 256 << 10
    /// Watches are paused while their waiting batches have this size.
    static let maximumPendingBytes = 8 << 20
    /// Reserved for a revision that does not fit into one batch and must leave in one response. Once it has begun, it
    /// cannot wait for memory: its own first part may be what fills the account.
    static let largeRevisionBytes = 32 << 20
    /// The stream ends if a client asks for this many responses without reading them.
    static let maximumQueuedCount = 1 << 18

    /// What waits for the stream.
    private enum Item {
        case response(WatchResponse, revision: Int64)
        /// The next batch of the watch, or its end after the last one.
        case turn(SessionWatch)
    }
    /// A request to create a watch, which is answered in the order of the requests.
    private enum Creating {
        case watch(SessionWatch)
        /// Nothing was created, for this reason.
        case refused(String)
    }
    /// What to tell the store after the lock is released: it may call back at once.
    private enum Order {
        case begin(SessionWatch)
        case consumed(SessionWatch, Int)
        case progress(SessionWatch)
        case cancel(SessionWatch)
        /// The store has ended the watch.
        case release(SessionWatch)
    }
    private struct State {
        var watches: [Int64: SessionWatch] = [:]
        var nextID: Int64 = 0
        var creating = Deque<Creating>()
        var queue = Deque<Item>()
        /// The watch that is in the middle of a large revision. Nothing else is sent meanwhile: clients of etcd drop what
        /// comes between two fragments, and only one such revision at a time shall be in memory.
        var holder: SessionWatch?
        var pendingBytes = 0
        /// The sum of ``SessionWatch/heldBytes``.
        var heldBytes = 0
        var paused = Deque<SessionWatch>()
        /// For each message that has not left this process: its size, and what the store gets back then.
        var leaving = Deque<(size: Int, consuming: (watch: SessionWatch, byteCount: Int)?)>()
        var unsentBytes = 0
        /// The watches that have not reported since the client asked for the progress of all; nil if it has not.
        var silent: Set<Int64>?
        /// The lowest revision that the others have reported.
        var progress = Int64.max
        var hasEnded = false

        var countedBytes: Int { pendingBytes + heldBytes }

        mutating func count(_ watch: SessionWatch) {
            let reservedBytes = watch.creation.acceptsFragments ? fragmentBytes : largeRevisionBytes
            heldBytes -= watch.heldBytes
            watch.heldBytes = max(watch.partialBytes, watch.isInLargeRevision ? reservedBytes : 0)
            heldBytes += watch.heldBytes
        }
    }
    private let state = Locked(State())
    private let stream: MessageStream
    private let backend: any EtcdBackend

    init(_ stream: MessageStream, _ backend: any EtcdBackend) {
        self.stream = stream
        self.backend = backend
    }

    private func perform(_ orders: [Order]) {
        for order in orders {
            switch order {
            case .begin(let watch): source(of: watch)?.begin()
            case .consumed(let watch, let byteCount): source(of: watch)?.consumed(byteCount)
            case .progress(let watch): source(of: watch)?.requestProgress()
            case .cancel(let watch): release(watch)?.cancel()
            case .release(let watch): _ = release(watch)
            }
        }
    }

    /// Changes the state, sends what can be sent, and then tells the store what it must know.
    private func update(_ change: (inout State) -> [Order]) {
        let (orders, difference) = state.withLock { state in
            let before = state.countedBytes
            let orders = change(&state) + sendQueued(&state)
            return (orders, state.countedBytes - before)
        }
        if difference != 0 { stream.caller.answerMemory?.change(by: difference) }
        perform(orders)
    }

    private func source(of watch: SessionWatch) -> (any EtcdWatch)? { state.withLock { _ in watch.source } }

    /// Lets go of the store's side. That refers to the watch, so neither of them would be freed otherwise.
    private func release(_ watch: SessionWatch) -> (any EtcdWatch)? {
        state.withLock { _ in
            defer { watch.source = nil }
            return watch.source
        }
    }

    // MARK: Requests of the client

    func received(_ message: [UInt8]) {
        do throws(RPCStatus) {
            switch try WatchCommand(decoding: message) {
            case .create(let creation): create(creation)
            case .cancel(let id): cancel(id)
            case .progress: reportProgress()
            case .unknown: break
            }
        } catch {
            stream.end(error)
        }
    }

    private func create(_ creation: WatchCreation) {
        let watch = state.withLock { state -> SessionWatch? in
            guard !state.hasEnded else { return nil }
            guard state.queue.count + state.creating.count < Self.maximumQueuedCount else {
                stream.end(EtcdError.tooManyRequests)
                return nil
            }
            if let reason = Self.refusal(creation, state) {
                state.creating.append(.refused(reason))
                return nil
            }
            var id = creation.id
            if id == 0 {
                while state.watches[state.nextID] != nil { state.nextID += 1 }
                id = state.nextID
                state.nextID += 1
            }
            let watch = SessionWatch(id, creation, self)
            state.watches[id] = watch
            state.creating.append(.watch(watch))
            return watch
        }
        guard let watch else { return update(answerCreations) }
        let source = backend.watch(creation.request, for: stream.caller, watch)
        state.withLock { _ in watch.source = source }
        perform([.begin(watch)])
    }

    private static func refusal(_ creation: WatchCreation, _ state: State) -> String? {
        if creation.request.startRevision < 0 { return EtcdError.compacted.message }
        if creation.isEmpty { return EtcdError.emptyWatchRange }
        return creation.id != 0 && state.watches[creation.id] != nil ? EtcdError.duplicateWatch : nil
    }

    private func cancel(_ id: Int64) {
        update { state in
            guard let watch = state.watches[id] else { return [] }
            guard watch.isAnnounced else {
                watch.isCancelled = true
                return []
            }
            remove(watch, with: WatchResponse(id: id, isCancelled: true), at: backend.header.revision, &state)
            return [.cancel(watch)]
        }
    }

    private func reportProgress() {
        let orders = state.withLock { state -> [Order] in
            guard !state.watches.isEmpty, state.silent == nil else { return [] }
            state.silent = Set(state.watches.keys)
            state.progress = .max
            return state.watches.values.sorted { $0.id < $1.id }.map { .progress($0) }
        }
        perform(orders)
    }

    /// The client may close its side after the last request. Its watches continue.
    func receivedAll() {}

    func messageLeft() {
        update { state in
            guard let left = state.leaving.popFirst() else { return [] }
            state.unsentBytes -= left.size
            return left.consuming.map { [.consumed($0.watch, $0.byteCount)] } ?? []
        }
    }

    func ended() {
        update { state in
            defer { state = State(hasEnded: true) }
            return state.watches.values.sorted { $0.id < $1.id }.map { .cancel($0) }
        }
    }

    // MARK: News of the store

    func began(_ watch: SessionWatch, at revision: Int64) {
        update { state in
            watch.beganAt = revision
            return answerCreations(&state)
        }
    }

    func changed(_ watch: SessionWatch, _ batch: EtcdEventBatch) {
        update { state in
            guard state.watches[watch.id] === watch else { return [] }
            watch.pending.append(batch)
            state.pendingBytes += batch.memoryBytes
            watch.isInLargeRevision = batch.events.first?.entry.modRevision ?? 0 > batch.completeRevision
            state.count(watch)
            if watch.isAnnounced { state.queue.append(.turn(watch)) }
            return []
        }
    }

    func ended(_ watch: SessionWatch, _ reason: EtcdWatchEnd) {
        update { state in
            guard state.watches[watch.id] === watch else { return [] }
            watch.end = reason
            guard watch.isAnnounced else { return answerCreations(&state) }
            state.queue.append(.turn(watch))
            return []
        }
    }

    func hasRoom(for watch: SessionWatch) -> Bool {
        state.withLock { state in
            if state.pendingBytes < Self.maximumPendingBytes || state.holder === watch { return true }
            if !watch.isPaused { state.paused.append(watch) }
            watch.isPaused = true
            return false
        }
    }

    func memory(for watch: SessionWatch) -> MemoryShare? {
        state.withLock { $0.holder === watch || watch.isInLargeRevision } ? nil : stream.caller.answerMemory
    }

    // MARK: Responses. The lock is held, so that they are sent in the right order.

    /// Answers the first requests for watches, as far as the store has decided about them.
    private func answerCreations(_ state: inout State) -> [Order] {
        var orders: [Order] = []
        while let first = state.creating.first {
            switch first {
            case .refused(let reason):
                state.creating.removeFirst()
                refuse(reason, &state)
            case .watch(let watch):
                guard watch.beganAt != nil || watch.end != nil else { return orders }
                state.creating.removeFirst()
                orders += announce(watch, &state)
            }
        }
        return orders
    }

    private func refuse(_ reason: String, _ state: inout State) {
        let response = WatchResponse(
            id: WatchResponse.noWatch, isCreated: true, isCancelled: true, cancelReason: reason)
        state.queue.append(.response(response, revision: backend.header.revision))
    }

    private func announce(_ watch: SessionWatch, _ state: inout State) -> [Order] {
        if watch.beganAt == nil, case .failed(let status)? = watch.end {
            remove(watch, &state)
            // The client shall try another node. Any other failure is about this watch alone.
            if status.code == .unavailable { stream.end(status) } else { refuse(status.message, &state) }
            return [.release(watch)]
        }
        watch.isAnnounced = true
        let revision = watch.beganAt ?? backend.header.revision
        state.queue.append(.response(WatchResponse(id: watch.id, isCreated: true), revision: revision))
        for _ in 0..<watch.pending.count + (watch.end == nil ? 0 : 1) { state.queue.append(.turn(watch)) }
        guard watch.isCancelled, watch.end == nil else { return [] }
        remove(watch, with: WatchResponse(id: watch.id, isCancelled: true), at: backend.header.revision, &state)
        return [.cancel(watch)]
    }

    private func finish(_ watch: SessionWatch, _ reason: EtcdWatchEnd, _ state: inout State) -> [Order] {
        switch reason {
        case .compacted(let first):
            remove(watch, with: WatchResponse(id: watch.id, isCancelled: true, compactRevision: first), at: 0, &state)
        case .failed(let status) where status.code == .unavailable:
            remove(watch, &state)
            stream.end(status)
        case .failed(let status):
            let response = WatchResponse(id: watch.id, isCancelled: true, cancelReason: status.message)
            remove(watch, with: response, at: backend.header.revision, &state)
        }
        return [.release(watch)]
    }

    /// - Parameter response: the last one of the watch.
    private func remove(
        _ watch: SessionWatch, with response: WatchResponse? = nil, at revision: Int64 = 0, _ state: inout State
    ) {
        if let response {
            // After a fragment, the client must hear of this watch first.
            let place = state.holder === watch ? 0 : state.queue.count
            state.queue.insert(.response(response, revision: revision), at: place)
        }
        if state.holder === watch { state.holder = nil }
        state.watches[watch.id] = nil
        for batch in watch.pending { state.pendingBytes -= batch.memoryBytes }
        (watch.pending, watch.partial, watch.partialBytes, watch.isInLargeRevision) = ([], [], 0, false)
        state.count(watch)
        note(progressOf: watch, .max, &state)
    }

    /// Sends what waits, as far as the stream has room.
    private func sendQueued(_ state: inout State) -> [Order] {
        var orders: [Order] = []
        while state.unsentBytes < Self.maximumUnsentBytes {
            if let holder = state.holder, holder.pending.isEmpty, holder.end == nil { break }
            guard let item = state.holder.map(Item.turn) ?? state.queue.popFirst() else { break }
            switch item {
            case .response(let response, let revision): send(response, at: revision, &state)
            case .turn(let watch):
                guard state.watches[watch.id] === watch else { continue }
                if let batch = watch.pending.popFirst() {
                    state.pendingBytes -= batch.memoryBytes
                    orders += deliver(batch, to: watch, &state)
                    state.count(watch)
                } else if let end = watch.end {
                    orders += finish(watch, end, &state)
                }
            }
        }
        // Each of them brings a batch, which lets the next ones continue. All at once would only be paused again.
        var resumedCount = 0
        while resumedCount < 2, state.pendingBytes < Self.maximumPendingBytes, let watch = state.paused.popFirst() {
            watch.isPaused = false
            guard state.watches[watch.id] === watch else { continue }
            orders.append(.progress(watch))
            resumedCount += 1
        }
        return orders
    }

    private func deliver(_ batch: EtcdEventBatch, to watch: SessionWatch, _ state: inout State) -> [Order] {
        // A client continues after the revision of a progress event, which must not be before the start of its watch.
        guard !batch.events.isEmpty || batch.completeRevision >= watch.creation.request.startRevision - 1 else {
            return [.consumed(watch, batch.byteCount)]
        }
        defer { note(progressOf: watch, batch.completeRevision, &state) }
        watch.partial += batch.events
        watch.partialBytes += batch.events.reduce(0) { $0 + $1.byteCount }
        let completeCount = watch.partial.prefix { $0.entry.modRevision <= batch.completeRevision }.count
        if completeCount > 0 {
            state.holder = nil
            send(first: completeCount, of: watch, at: batch.completeRevision, isComplete: true, batch, &state)
            return []
        }
        guard let revision = watch.partial.first?.entry.modRevision else {
            if watch.creation.wantsProgress { send(WatchResponse(id: watch.id), at: batch.completeRevision, &state) }
            return [.consumed(watch, batch.byteCount)]
        }
        // The others may have filled the queue, but they wait for this watch from here on.
        let resumption: [Order] = state.holder == nil && watch.isPaused ? [.progress(watch)] : []
        state.holder = watch
        guard watch.creation.acceptsFragments, watch.partialBytes > Self.fragmentBytes, watch.partial.count > 1 else {
            return [.consumed(watch, batch.byteCount)] + resumption
        }
        // One event stays for the response that completes the revision.
        send(first: watch.partial.count - 1, of: watch, at: revision, isComplete: false, batch, &state)
        return resumption
    }

    /// Sends the first events that a watch has collected. The store gets `batch` back when they have left.
    private func send(
        first count: Int, of watch: SessionWatch, at revision: Int64, isComplete: Bool, _ batch: EtcdEventBatch,
        _ state: inout State
    ) {
        var rest = watch.partial[..<count]
        watch.partial = Array(watch.partial[count...])
        watch.partialBytes = watch.partial.reduce(0) { $0 + $1.byteCount }
        while !rest.isEmpty {
            let part = watch.creation.acceptsFragments ? Self.fragment(rest) : rest
            rest = rest.dropFirst(part.count)
            let response = WatchResponse(id: watch.id, isFragment: !rest.isEmpty || !isComplete, events: Array(part))
            send(response, at: revision, &state, consuming: rest.isEmpty ? (watch, batch.byteCount) : nil)
        }
    }

    /// The first events that fit into one response, but at least one.
    private static func fragment(_ events: ArraySlice<EtcdEvent>) -> ArraySlice<EtcdEvent> {
        var byteCount = 0
        let end = events.firstIndex { event in
            byteCount += event.byteCount
            return byteCount > fragmentBytes
        }
        return events[..<max(end ?? events.endIndex, events.startIndex + 1)]
    }

    /// Notes that a watch has reported, and tells the client the progress of all once the last one has.
    private func note(progressOf watch: SessionWatch, _ revision: Int64, _ state: inout State) {
        guard state.silent?.remove(watch.id) != nil else { return }
        state.progress = min(state.progress, revision)
        guard state.silent?.isEmpty == true else { return }
        state.silent = nil
        // If every watch has ended meanwhile, there is nothing to tell.
        guard state.progress != .max else { return }
        state.queue.append(.response(WatchResponse(id: WatchResponse.noWatch), revision: state.progress))
    }

    private func send(
        _ response: WatchResponse, at revision: Int64, _ state: inout State,
        consuming: (watch: SessionWatch, byteCount: Int)? = nil
    ) {
        let message = response.encoded(backend.header.at(revision))
        state.leaving.append((message.count, consuming))
        state.unsentBytes += message.count
        stream.send(message)
    }
}

extension EtcdEvent {
    /// The approximate size in a response.
    fileprivate var byteCount: Int {
        entry.key.count + entry.value.count + 64 + (previous.map { $0.key.count + $0.value.count + 64 } ?? 0)
    }
}

extension EtcdEventBatch {
    /// The approximate size in memory, if no other watch shares the events.
    fileprivate var memoryBytes: Int { byteCount + 128 * (events.count + 1) }
}
