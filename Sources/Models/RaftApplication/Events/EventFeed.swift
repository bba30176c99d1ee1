package import Raft

/// Serves the events of one replica to any number of readers. It has no task, so the simulator can run it.
///
/// All readers share one wait for the state. It copies the ``EventLog`` after a run of entries, and posts one block. That is all
/// the state machine's thread does; pages are made and filtered from the copy, on the readers' loops. Between its requests a
/// reader has nothing here, so one that stalls costs nothing.
package final class EventFeed: Sendable {
    package typealias Completion = @Sendable (Result<EncodedEventPage, RaftError>) -> Void

    /// One request, until it is answered.
    private final class Reader: Sendable {
        struct Progress {
            /// Moves past the events that the filter hides.
            var position: EventPosition?
            /// Whether the position was found in the log.
            var isChecked = false
            /// Whether the logs that it gets from now on have all that was committed before the request.
            var isUpToDate = false
            var cancelRead: (@Sendable () -> Void)?
            var cancelDeadline: (@Sendable () -> Void)?
            /// Nil once it has ended.
            var completion: Completion?
        }

        let request: EventRequest
        let loop: any Loop
        let progress: Locked<Progress>

        init(_ request: EventRequest, on loop: any Loop, completion: @escaping Completion) {
            self.request = request
            self.loop = loop
            progress = Locked(Progress(position: request.position, completion: completion))
        }

        var hasEnded: Bool { progress.withLock { $0.completion == nil } }

        func end(_ result: Result<EncodedEventPage, RaftError>) {
            let last = progress.withLock { exchange(&$0, with: Progress()) }
            last.cancelRead?()
            last.cancelDeadline?()
            last.completion?(result)
        }

        func cancel() { end(.failure(RaftError(.cancelled, "the caller has cancelled the request"))) }

        func timeOut(_ error: RaftError) {
            let reached = progress.withLock { $0.isChecked ? $0.position : nil }
            end(reached.map { .success(EncodedEventPage(position: $0)) } ?? .failure(error))
        }
    }

    private struct State {
        var isWatching = false
        /// What the shared wait has last seen; nil while there is none.
        var log: EventLog?
        /// Those that need a newer log.
        var waiting: [Reader] = []
        /// At this count, the readers that have ended are removed.
        var sweepCount = 0
    }

    /// A page has at most this size, unless one event is larger.
    private static let pageBytes = 256 << 10

    private let source: ReplicatedState<EventLog>
    private let gate: ServingGate
    private let traps: ReplicaTraps?
    private let setDeadline: @Sendable (Duration, @escaping @Sendable (RaftError) -> Void) -> @Sendable () -> Void
    private let decoded: DecodedEvents
    private let state = Locked(State())

    /// Nil for an application without events.
    init?<Machine>(of node: RaftNode<HostedApplication<Machine>>) {
        guard Machine.emitsEvents else { return nil }
        source = node.state.part { $0.context.events }
        gate = node.gate
        traps = node.traps
        setDeadline = { node.setDeadline(within: $0, "the events were not read", expired: $1) }
        decoded = DecodedEvents(of: Machine.EmittedEvent.self)
    }

    // MARK: Requests

    /// Finds the next page.
    ///
    /// - Parameters:
    ///   - loop: makes the page, and runs the filter.
    ///   - completion: called once, on any thread. It fails with `compacted`, `historyReplaced`, `corrupt` for an
    ///     event that the filter cannot read, or like a read.
    /// - Returns: a function that cancels the request.
    @discardableResult
    package func read(_ request: EventRequest, on loop: any Loop, completion: @escaping Completion)
        -> @Sendable () -> Void
    {
        let reader = begin(request, on: loop, completion: completion)
        return { reader.cancel() }
    }

    private func begin(_ request: EventRequest, on loop: any Loop, completion: @escaping Completion) -> Reader {
        let reader = Reader(request, on: loop, completion: completion)
        if let timeout = request.timeout {
            let cancel = setDeadline(timeout) { reader.timeOut($0) }
            reader.progress.withLock { $0.cancelDeadline = cancel }
        }
        // A node that is closed, or has not caught up, refuses the read.
        if request.isLinearizable || request.position == nil || !gate.isOpen {
            catchUp(reader)
        } else {
            keep(reader, hasSeen: nil)
        }
        return reader
    }

    /// Finds the next page for a task.
    ///
    /// - Parameter onShutdown: is told how to end the request.
    package func read(
        _ request: EventRequest, on loop: any Loop, onShutdown: (@escaping @Sendable (RaftError) -> Void) -> Void
    ) async throws(RaftError) -> EncodedEventPage {
        let begun = Locked<Reader?>(nil)
        let result: Result<EncodedEventPage, RaftError> = await withTaskCancellationHandler {
            await withCheckedContinuation { task in
                let reader = begin(request, on: loop) { task.resume(returning: $0) }
                begun.withLock { $0 = reader }
                if Task.isCancelled { reader.cancel() }
                onShutdown { reader.end(.failure($0)) }
            }
        } onCancel: {
            begun.withLock { $0 }?.cancel()
        }
        return try result.get()
    }

    /// Returns each event of a page as one line of JSON. Recent events are converted once for all readers.
    package func json(of page: EncodedEventPage) throws(RaftError) -> EventPage<String> {
        try runningProgram(blocksReplica: false) { () throws(RaftError) in try page.page(decoded.json) }
    }

    // MARK: One reader

    private func catchUp(_ reader: Reader) {
        let wait = StateWait(.linearizable, timeout: nil, waitsForLeader: reader.request.waitsForLeader) {
            reader.end(.failure($0))
        }
        let isOpen = reader.progress.withLock { progress in
            progress.cancelRead = { _ = wait.settle() }
            return progress.completion != nil
        }
        guard isOpen else { return }
        source.add(wait) { [self] log, _ in
            guard wait.settle() else { return true }
            let log: EventLog = copy log
            reader.progress.withLock { $0.isUpToDate = true }
            reader.loop.post(Block { [self] in serve(reader, from: log) })
            return true
        }
    }

    private func serve(_ reader: Reader, from log: EventLog) {
        let progress = reader.progress.withLock { $0 }
        guard progress.completion != nil else { return }
        guard let position = progress.position else { return reader.end(.success(EncodedEventPage(position: log.end))) }
        switch log.place(of: position) {
        case .kept: break
        case .dropped: return reader.end(.failure(Self.compacted(position, in: log)))
        case .beyondEnd where !progress.isUpToDate: return catchUp(reader)
        case .beyondEnd, .otherHistory: return reader.end(.failure(Self.replaced(position)))
        }
        var page = log.records(after: position, limit: Self.pageBytes)
        if let filter = reader.request.filter, !page.isEmpty {
            do { page = try filtered(page, by: filter) } catch { return reader.end(.failure(error)) }
        }
        guard page.isEmpty, reader.request.waits else { return reader.end(.success(page)) }
        reader.progress.withLock { progress in
            progress.position = page.position
            progress.isChecked = true
        }
        guard page.position != log.end else { return keep(reader, hasSeen: log.end) }
        // Other readers get their turn between two hidden pages.
        reader.loop.post(Block { [self] in serve(reader, from: log) })
    }

    private func filtered(_ page: EncodedEventPage, by filter: EventRequest.Filter) throws(RaftError)
        -> EncodedEventPage
    {
        // The reader's loop also serves the commands and queries of all clients.
        try runningProgram(blocksReplica: true) { () throws(RaftError) in
            let shown = try page.page { record throws(RaftError) in
                filter(try decoded.event(in: record)) ? record : nil
            }
            var bytes: [UInt8] = []
            for record in shown.events { record?.put(into: &bytes) }
            return EncodedEventPage(position: shown.position, bytes: bytes[...])
        }
    }

    /// A trap in a rule or a decoder counts like one in a watched query, because all members get an event at once.
    private func runningProgram<Value>(blocksReplica: Bool, _ body: () throws(RaftError) -> Value) throws(RaftError)
        -> Value
    {
        let subject = TrapSubject(query: [], named: EventRequest.queryName)
        guard let traps else { return try body() }
        if let refusal = traps.refusal(of: subject) { throw refusal }
        return try traps.run({ subject }, isEverywhere: true, blocksReplica: blocksReplica, body)
    }

    // MARK: The shared wait

    /// Serves a reader from the latest copy, or from the next one if it has seen as much.
    private func keep(_ reader: Reader, hasSeen seen: EventPosition?) {
        let (log, startsWatch): (EventLog?, Bool) = state.withLock { state in
            if let log = state.log, seen.map({ $0.number < log.end.number }) ?? true { return (log, false) }
            if state.waiting.count >= state.sweepCount {
                state.waiting.removeAll { $0.hasEnded }
                state.sweepCount = 2 * state.waiting.count + 16
            }
            state.waiting.append(reader)
            return (nil, !exchange(&state.isWatching, with: true))
        }
        if let log { reader.loop.post(Block { [self] in serve(reader, from: log) }) }
        if startsWatch { watch() }
    }

    private func watch() {
        let wait = StateWait(.local, timeout: nil) { [self] error in
            for reader in state.withLock({ exchange(&$0, with: State()).waiting }) { reader.end(.failure(error)) }
        }
        source.add(wait) { [self] log, _ in
            guard !publish(log) else { return false }
            _ = wait.settle()
            return true
        }
    }

    /// Runs on the state machine's thread. Returns false if nobody waits, and the shared wait ends.
    private func publish(_ log: EventLog) -> Bool {
        let woken: [Reader]? = state.withLock { state in
            // Readers that have just been served are about to come back, so the wait outlasts entries without events.
            if state.log?.end == log.end { return [] }
            guard !state.waiting.isEmpty else {
                state = State()
                return nil
            }
            state.log = log
            return exchange(&state.waiting, with: [])
        }
        guard let woken, let first = woken.first else { return woken != nil }
        first.loop.post(
            Block { [self] in
                for reader in woken { reader.loop.post(Block { [self] in serve(reader, from: log) }) }
            })
        return true
    }

    // MARK: Errors

    private static let remedy = "read the state again, and follow from there"

    private static func compacted(_ position: EventPosition, in log: EventLog) -> RaftError {
        RaftError(
            .compacted,
            "the events after \(position) are no longer kept, only those after \(log.start); \(remedy). To keep more, raise maximumEventBytes"
        )
    }

    private static func replaced(_ position: EventPosition) -> RaftError {
        RaftError(
            .historyReplaced,
            "position \(position) is of another cluster, or a restore or a recovery has taken back events before it; \(remedy)"
        )
    }
}
