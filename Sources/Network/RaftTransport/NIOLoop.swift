public import NIOCore
public import Raft
internal import RaftPlatform

/// Runs a node on a NIO event loop, so that its actors, streams and peer connections share one thread.
///
/// Wake-ups posted from the loop itself are collected and run together, which saves two thirds of the cost of one
/// `execute` each. All actors of a node must use the same `NIOLoop` object: two wrappers of one event loop are two
/// executors.
public final class NIOLoop: Loop, @unchecked Sendable {
    // @unchecked: `local`, `running`, `isScheduled` belong to the event loop's thread; the rest is constant.

    /// The wrapped event loop. The node's sockets are registered here.
    public let eventLoop: any EventLoop
    private var local = ContiguousArray<any Activated>()
    private var running = ContiguousArray<any Activated>()
    private var isScheduled = false

    /// - Parameter eventLoop: must have only one `NIOLoop`, which node and transport share.
    public init(_ eventLoop: any EventLoop) { self.eventLoop = eventLoop }

    public func post(_ unit: any Activated) {
        guard eventLoop.inEventLoop else {
            return WakeupBatch.give(eventLoop, isAnswer: false, by: eventLoop.execute) { unit.activate() }
        }
        local.append(unit)
        guard !isScheduled else { return }
        isScheduled = true
        eventLoop.execute { self.drain() }
    }

    /// Runs the posted units and those that they post in turn, up to limits of rounds and of time, so that sockets and
    /// timers are not starved.
    private func drain() {
        var end: Instant?
        for _ in 0..<64 where !local.isEmpty {
            swap(&local, &running)
            for position in running.indices {
                running[position].activate()
                // A single node never has so many, and so never reads the clock.
                guard position % 32 == 31 else { continue }
                let time = now
                end = end ?? time + Self.longestTurn
                if let end, time >= end { return yield(after: position) }
            }
            running.removeAll(keepingCapacity: true)
        }
        isScheduled = !local.isEmpty
        if isScheduled { eventLoop.execute { self.drain() } }
    }

    private static let longestTurn = Duration.milliseconds(20)

    /// The event loop looks at its sockets only when no task is due.
    private func yield(after position: Int) {
        local.insert(contentsOf: running[(position + 1)...], at: 0)
        running.removeAll(keepingCapacity: true)
        eventLoop.setTimer(in: .microseconds(100), runsAtShutdown: true) { self.drain() }
    }

    public func after(_ delay: Duration, _ unit: any Activated) {
        let due = now + delay.bounded
        let wait = TimeAmount(min(max(delay, .zero), Self.longestWait))
        eventLoop.setTimer(in: wait) { [self] in wake(unit, due: due) }
    }

    /// NIO's timers stop while the machine is suspended, but this loop's clock does not. A long wait is therefore split
    /// into short ones, and the clock is checked after each.
    private func wake(_ unit: any Activated, due: Instant) {
        let left = due - now
        guard left > .zero else { return unit.activate() }
        eventLoop.setTimer(in: TimeAmount(min(left, Self.longestWait))) { [self] in wake(unit, due: due) }
    }

    private static let longestWait = Duration.seconds(1)

    /// The time since the machine booted, including suspension.
    public var now: Instant { Self.clock() }

    static func clock() -> Duration { .nanoseconds(raft_clock()) }

    public func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        // Not `eventLoop.enqueue`: the job would run under the event loop's identity instead of this one.
        eventLoop.execute { job.runSynchronously(on: self.asUnownedSerialExecutor()) }
    }

    public func checkIsolated() { eventLoop.preconditionInEventLoop() }

    public func isIsolatingCurrentContext() -> Bool? { eventLoop.inEventLoop }
}
