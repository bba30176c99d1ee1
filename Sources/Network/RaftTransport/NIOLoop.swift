public import NIOCore
public import Raft
internal import RaftPlatform

/// Runs a node on a NIO event loop, so that its actors, streams and peer connections share one thread.
///
/// Wake-ups posted from the loop itself are collected and run together, which saves two thirds of the cost of one
/// `execute` each. All actors of a node must use the same `NIOLoop` object: two wrappers of one event loop are two
/// executors.
///
/// Stop the node before you shut the event loop down. SwiftNIO drops work that arrives later, and this loop notices the
/// shutdown only if one of its timers is set.
public final class NIOLoop: Loop, @unchecked Sendable {
    // @unchecked: `local`, `running`, `isScheduled` belong to the event loop's thread; the rest is constant.

    /// The wrapped event loop. The node's sockets are registered here.
    public let eventLoop: any EventLoop
    private var local = ContiguousArray<any Activated>()
    private var running = ContiguousArray<any Activated>()
    private var isScheduled = false
    private let admission = LoopAdmission()

    /// - Parameter eventLoop: must have only one `NIOLoop`, which node and transport share.
    public init(_ eventLoop: any EventLoop) { self.eventLoop = eventLoop }

    public func post(_ unit: any Activated) {
        guard eventLoop.inEventLoop else {
            guard admission.admit() else { return unit.loopEnded() }
            // The batch may keep the unit for a moment, so it counts until it has arrived.
            return WakeupBatch.give(eventLoop, isAnswer: false, by: eventLoop.execute) { [admission] in
                admission.leave()
                unit.activate()
            }
        }
        local.append(unit)
        guard !isScheduled else { return }
        isScheduled = true
        eventLoop.execute { self.drain() }
    }

    /// Ends this loop before its event loop is shut down. Later work gets `loopEnded()`, and does not touch the event loop.
    ///
    /// - Parameter done: is called on any thread, once the event loop can be shut down without losing work.
    package func end(_ done: @escaping @Sendable () -> Void) { admission.close(done) }

    /// Runs the posted units and those that they post in turn, up to limits of rounds and of time, so that sockets and
    /// timers are not starved.
    private func drain() {
        // An event loop cannot shut down while units keep posting each other.
        guard !admission.isClosed else { return dropPosted() }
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

    private func dropPosted() {
        isScheduled = false
        for unit in exchange(&local, with: []) { unit.loopEnded() }
    }

    private static let longestTurn = Duration.milliseconds(20)

    /// The event loop looks at its sockets only when no task is due.
    private func yield(after position: Int) {
        local.insert(contentsOf: running[(position + 1)...], at: 0)
        running.removeAll(keepingCapacity: true)
        eventLoop.setTimer(in: .microseconds(100), runsAtShutdown: true) { self.drain() }
    }

    public func after(_ delay: Duration, _ unit: any Activated) {
        let timer = Timer(loop: self, unit: unit, due: now + delay.bounded)
        if eventLoop.inEventLoop { return timer.set(in: delay) }
        guard admission.admit() else { return unit.loopEnded() }
        timer.set(in: delay)
        admission.leave()
    }

    /// NIO's timers stop while the machine is suspended, but this loop's clock does not. A long wait is therefore split
    /// into short ones, and the clock is checked after each.
    private struct Timer: NIOScheduledCallbackHandler, Sendable {
        let loop: NIOLoop
        let unit: any Activated
        let due: Instant

        func set(in delay: Duration) {
            let wait = TimeAmount(min(max(delay, .zero), NIOLoop.longestWait))
            do { _ = try loop.eventLoop.scheduleCallback(in: wait, handler: self) } catch { unit.loopEnded() }
        }

        func handleScheduledCallback(eventLoop: some EventLoop) {
            let left = due - loop.now
            if left > .zero { set(in: left) } else { unit.activate() }
        }

        /// Only the shutdown of the event loop cancels a timer.
        func didCancelScheduledCallback(eventLoop: some EventLoop) {
            loop.admission.close()
            unit.loopEnded()
        }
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
