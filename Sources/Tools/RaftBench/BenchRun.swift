internal import NIOCore
internal import Raft
package import RaftClient
package import RaftHistory

/// Runs a benchmark: gives every key a value if needed, then runs all clients until the end.
package final class BenchRun: Sendable {
    /// The state that all clients share.
    private struct Shared {
        var nextCall = 0
        var nextSerial: UInt64 = 1
        /// The serial number last seen in each key, or 0 for an absent key. A compare-and-swap expects this value.
        var lastSeen: [UInt64]
        var isStopped = false
        /// The error that ended the whole run.
        var fatal: Failure?
        var tally = BenchTally()
        var history: [HistoryOperation] = []
        /// The start of the measured run, and its timeline; nil before the start, or if no timeline is recorded.
        var timeline: (start: Duration, spans: BenchTimeline)?
    }

    /// A client connection that some of the benchmark's clients share, and how they use it.
    package struct Way: Sendable {
        package var client: KeyValueClient
        /// Runs the clients on the thread of the connection; nil for the default thread pool.
        var executor: LoopExecutor?
        /// Whether clients handle their answers in callbacks on the connection's thread, and make their next call
        /// there. Otherwise each client is a task that awaits its answers. Needs an executor.
        var usesCompletions: Bool

        package init(client: KeyValueClient, executor: LoopExecutor? = nil, usesCompletions: Bool = false) {
            self.client = client
            self.executor = executor
            self.usesCompletions = usesCompletions
        }
    }

    private let plan: BenchPlan
    private let ways: [Way]
    private let keepsHistory: Bool
    private let keepsTimeline: Bool
    private let shared: Locked<Shared>
    /// The zero of the times in the history.
    private let origin = NIODeadline.now()
    /// Not an instant of `ContinuousClock`, whose size is only known at run time: that slows down whatever holds one.
    private var now: Duration { .nanoseconds((NIODeadline.now() - origin).nanoseconds) }

    /// - Parameter ways: at least one. The clients are distributed evenly among them.
    package init(_ plan: BenchPlan, _ ways: [Way], keepsHistory: Bool, keepsTimeline: Bool = false) {
        precondition(!ways.isEmpty)
        self.ways = ways
        self.plan = plan
        self.keepsHistory = keepsHistory
        self.keepsTimeline = keepsTimeline
        shared = Locked(Shared(lastSeen: Array(repeating: 0, count: plan.keyCount)))
    }

    /// Stops the run: no new call begins, and pending calls are awaited.
    package func stop() { shared.withLock { $0.isStopped = true } }

    /// The recorded calls, in the order of their answers. Calls that certainly had no effect are omitted.
    package var history: [HistoryOperation] { shared.withLock { $0.history } }

    /// The timeline of ``run()``; nil if none is recorded.
    package var timeline: BenchTimeline? { shared.withLock { $0.timeline?.spans } }

    /// The number of successful and failed calls so far, and the 99th percentile of all latencies in nanoseconds.
    package var progress: (done: Int, failed: Int, p99: UInt64?) {
        shared.withLock { shared in
            let all = shared.tally.all
            return (all.count, shared.tally.unknownCount + shared.tally.nothingHappenedCount, all.percentile(0.99))
        }
    }

    // MARK: The run

    /// Gives every key a value. These calls are not measured, but they are part of the history.
    package func fill() async throws(Failure) {
        await withTaskGroup { group in
            let next = Locked(0)
            for number in 0..<plan.clientCount {
                group.addTask {
                    while let key = next.withLock({ next -> Int? in
                        defer { next += 1 }
                        return next < self.plan.keyCount && !self.isStopped ? next : nil
                    }) { await self.make(.put, key: key, by: number) }
                }
            }
        }
        try shared.withLock { shared throws(Failure) in
            if let fatal = shared.fatal { throw fatal }
            let errors = shared.tally.messages.sorted { "\($0.key)" < "\($1.key)" }
            // An unknown outcome is acceptable: at worst the key is read as absent.
            if let (code, message) = errors.first(where: { $0.key != .outcomeUnknown }) {
                throw Failure(RaftClientError(code, "cannot give every key a first value: \(message)"))
            }
            shared.tally = BenchTally()
        }
    }

    /// Runs until the end of the plan or until ``stop()``.
    package func run() async throws(Failure) -> BenchReport {
        let start = now
        if keepsTimeline { shared.withLock { $0.timeline = (start, BenchTimeline()) } }
        await withTaskGroup { group in
            for number in 0..<plan.clientCount {
                let way = way(of: number)
                group.addTask(executorPreference: way.executor) {
                    // With a rate, a client must wait for the time of its next call, so it needs a task.
                    guard way.usesCompletions, self.plan.rate == nil else {
                        return await self.callUntilEnd(number, from: start)
                    }
                    await withCheckedContinuation { end in
                        Caller(self, way.client, number, from: start) { end.resume() }.callNext()
                    }
                }
            }
        }
        let elapsed = now - start
        return try shared.withLock { shared throws(Failure) in
            if let fatal = shared.fatal { throw fatal }
            return BenchReport(
                plan: plan, tally: shared.tally, elapsed: elapsed,
                overdueCount: overdueCount(made: shared.nextCall, elapsed: elapsed, isStopped: shared.isStopped))
        }
    }

    /// Makes this call once for every key, one after another, even if the run was stopped. The calls are part of the
    /// history.
    ///
    /// - Returns: the first error, after which no further call is made; nil if all calls were answered.
    package func callEachKey(_ call: BenchCall) async -> RaftClientError? {
        for key in 0..<plan.keyCount {
            if let error = await make(call, key: key, by: plan.clientCount) { return error }
        }
        return nil
    }

    /// The results of all calls so far.
    package var tally: BenchTally { shared.withLock { $0.tally } }

    private func way(of client: Int) -> Way { ways[client % ways.count] }

    private var isStopped: Bool { shared.withLock { $0.isStopped } }

    private func overdueCount(made: Int, elapsed: Duration, isStopped: Bool) -> Int {
        guard let rate = plan.rate, !isStopped, case .time(let time) = plan.limit else { return 0 }
        let due = Int((Double(min(time, elapsed).nanoseconds) / 1e9 * rate).rounded(.down))
        return max(0, due - made)
    }

    private func callUntilEnd(_ number: Int, from start: Duration) async {
        var random = RandomSource(seed: UInt64.random(in: .min ... .max))
        while let call = takeCall(from: start) {
            var due: Duration?
            if let time = plan.dueTime(call) {
                due = start + time
                guard await waitUntil(start + time) else { return }
            }
            let key = Int(random.next() % UInt64(plan.keyCount))
            await make(plan.nextCall(&random), key: key, by: number, due: due)
        }
    }

    /// A client without a task, which runs in callbacks on the thread of its connection. Its pending call keeps it
    /// alive.
    private final class Caller: @unchecked Sendable {
        // @unchecked: there is one call at a time, and the next one is made in the callback of the previous one.
        private let run: BenchRun
        private let client: KeyValueClient
        private let number: Int
        private let start: Duration
        private let end: @Sendable () -> Void
        private var random = RandomSource(seed: UInt64.random(in: .min ... .max))

        init(
            _ run: BenchRun, _ client: KeyValueClient, _ number: Int, from start: Duration,
            end: @escaping @Sendable () -> Void
        ) {
            self.run = run
            self.client = client
            self.number = number
            self.start = start
            self.end = end
        }

        /// The pending call. It is kept here, so that a completion only refers to this object.
        private var call: Call?

        func callNext() {
            guard run.takeCall(from: start) != nil else { return end() }
            let place = Int(random.next() % UInt64(run.plan.keyCount))
            let call = run.begin(run.plan.nextCall(&random), key: place, by: number)
            self.call = call
            let key = run.plan.keyBytes(place)
            switch call.kind {
            case .put: client.put(key, run.plan.value(call.serial)) { self.finish($0.map { _ in .done }) }
            case .get: client.get(key, run.plan.reads) { self.finish($0.map { .found($0?.value) }) }
            case .cas:
                client.compareAndSwap(key, expecting: run.expectation(call), run.plan.value(call.serial)) {
                    self.finish($0.map { .swapped($0.isSwapped) })
                }
            }
        }

        private func finish(_ outcome: Result<Answer, RaftClientError>) {
            if let call = call.take() { run.finish(call, outcome) }
            callNext()
        }
    }

    /// The number of the next call to make; nil when the run is over.
    private func takeCall(from start: Duration) -> Int? {
        let elapsed = now - start
        return shared.withLock { shared in
            guard !shared.isStopped else { return nil }
            switch plan.limit {
            case .total(let count): guard shared.nextCall < count else { return nil }
            case .time(let time):
                guard elapsed < time, plan.dueTime(shared.nextCall).map({ $0 < time }) ?? true else { return nil }
            }
            defer { shared.nextCall += 1 }
            return shared.nextCall
        }
    }

    /// - Returns: false if the run was stopped while waiting.
    private func waitUntil(_ moment: Duration) async -> Bool {
        while now < moment {
            // Sleep in short pieces, so that Ctrl-C need not wait for the next call of a slow rate.
            do { try await Task.sleep(for: min(moment - now, .milliseconds(100))) } catch { return false }
            if isStopped { return false }
        }
        return true
    }

    // MARK: One call

    /// A pending call.
    private struct Call: Sendable {
        let kind: BenchCall
        let key: Int
        /// The serial number of the value that it writes.
        let serial: UInt64
        /// The serial number that was last seen in the key.
        let last: UInt64
        /// The time at which the call was due; nil without a rate.
        let due: Duration?
        let begun: Duration
        var operation: HistoryOperation?
    }

    /// - Returns: the error of the call; nil if it was answered.
    @discardableResult
    private func make(
        _ kind: BenchCall, key: Int, by clientNumber: Int, due: Duration? = nil
    ) async -> RaftClientError? {
        let call = begin(kind, key: key, by: clientNumber, due: due)
        do throws(RaftClientError) {
            return finish(call, .success(try await ask(way(of: clientNumber).client, call)))
        } catch {
            return finish(call, .failure(error))
        }
    }

    private func begin(
        _ kind: BenchCall, key: Int, by clientNumber: Int, due: Duration? = nil
    ) -> Call {
        let (serial, last) = shared.withLock { shared in
            if kind != .get { shared.nextSerial += 1 }
            return (shared.nextSerial, plan.hasSwaps ? shared.lastSeen[key] : 0)
        }
        var call = Call(kind: kind, key: key, serial: serial, last: last, due: due, begun: now)
        if keepsHistory {
            call.operation = HistoryOperation(
                client: UInt64(clientNumber), key: plan.key(key), kind: Self.kind(kind, serial, expecting: last),
                callNanoseconds: call.begun.nanoseconds)
        }
        return call
    }

    /// - Returns: the error of the call; nil if it was answered.
    @discardableResult
    private func finish(_ call: Call, _ outcome: Result<Answer, RaftClientError>) -> RaftClientError? {
        let end = now
        // Parse the answer only if a history or a later compare-and-swap needs it.
        var known: (result: HistoryOperation.Result, seen: UInt64?)?
        if keepsHistory || plan.hasSwaps, case .success(let answer) = outcome { known = judge(answer, call.serial) }
        var operation = call.operation
        return shared.withLock { shared in
            shared.tally.longestCall = max(shared.tally.longestCall, end - call.begun)
            switch outcome {
            case .success(let answer):
                let latency = end - (call.due ?? call.begun)
                shared.tally.done(call.kind, latency)
                if let start = shared.timeline?.start {
                    shared.timeline?.spans.done(at: (end - start).nanoseconds, latency: latency)
                }
                if case .swapped(false) = answer { shared.tally.failedSwapCount += 1 }
                if let known {
                    if let seen = known.seen { shared.lastSeen[call.key] = seen }
                    operation?.finish(known.result, at: end.nanoseconds)
                }
            case .failure(let error):
                shared.tally.failed(error)
                if let start = shared.timeline?.start {
                    shared.timeline?.spans.failed(at: (end - start).nanoseconds)
                }
                if error.code == .notAuthorized, shared.fatal == nil {
                    shared.fatal = Failure(error)
                    shared.isStopped = true
                }
                // The call had no effect and read nothing, so it is not part of the history.
                guard error.outcome == .unknown else { return error }
            }
            if let operation { shared.history.append(operation) }
            if case .failure(let error) = outcome { return error }
            return nil
        }
    }

    private static func kind(_ call: BenchCall, _ serial: UInt64, expecting last: UInt64) -> HistoryOperation.Kind {
        switch call {
        case .get: .get
        case .put: .put(BenchPlan.shown(serial))
        case .cas:
            .compareAndSwap(expected: last == 0 ? nil : BenchPlan.shown(last), new: BenchPlan.shown(serial))
        }
    }

    private enum Answer {
        case done
        case swapped(Bool)
        case found([UInt8]?)
    }

    /// - Returns: the result for the history, and the serial number that the key has now; nil if the answer does not
    ///   say.
    private func judge(_ answer: Answer, _ serial: UInt64) -> (HistoryOperation.Result, seen: UInt64?) {
        switch answer {
        case .done: return (.done, serial)
        case .swapped(let isSwapped): return (.swapped(isSwapped), isSwapped ? serial : nil)
        case .found(nil): return (.value(nil), 0)
        case .found(let value?):
            // A value that this run did not write, or a damaged one. Record it as it is, so that the checker reports
            // it.
            guard let seen = plan.serial(of: value) else { return (.value(ByteText.shown(value)), nil) }
            return (.value(BenchPlan.shown(seen)), seen)
        }
    }

    private func ask(_ client: KeyValueClient, _ call: Call) async throws(RaftClientError) -> Answer {
        let key = plan.keyBytes(call.key)
        switch call.kind {
        case .put:
            _ = try await client.put(key, plan.value(call.serial))
            return .done
        case .get: return .found(try await client.get(key, plan.reads)?.value)
        case .cas:
            let result = try await client.compareAndSwap(
                key, expecting: expectation(call), plan.value(call.serial))
            return .swapped(result.isSwapped)
        }
    }

    private func expectation(_ call: Call) -> KeyExpectation {
        call.last == 0 ? .absent : .value(plan.value(call.last))
    }
}
