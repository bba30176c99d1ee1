/// The observers of a node's status and events.
///
/// They are notified one after another, in the order of the changes, under a lock. A watcher must therefore not call
/// the node from its callback. Unless a watcher needs each step, a step only reads a flag.
final class Watchers: Sendable {
    private let state = Locked<[Watcher]>([])
    private let abandonedCount = Locked(0)

    /// Notes that a caller has stopped waiting. An idle node has no change of status that would remove its watcher.
    func noteAbandoned() {
        state.withLock { watchers in
            abandonedCount.withLock { count in
                count += 1
                guard 2 * count >= watchers.count else { return }
                count = 0
                watchers = watchers.filter { !$0.isOver && ($0 as? StatusWait)?.call.isSettled != true }
            }
        }
    }

    /// Reports the current status to `watcher`, and every change from then on.
    ///
    /// - Parameter look: Returns the current status. No other notification runs during this call.
    func add(_ watcher: Watcher, _ look: () -> (status: NodeStatus, hasEnded: Bool)) {
        state.withLock { watchers in
            let (status, hasEnded) = look()
            watcher.notify(status, hasEnded: hasEnded)
            // The next change of role, which would remove the cancelled ones, may never come.
            if !watcher.needsEachStep { watchers.removeAll(where: \.isOver) }
            if !hasEnded, !watcher.isOver { watchers.append(watcher) }
        }
    }

    /// Reports the current status to all watchers.
    ///
    /// - Parameter whenEmpty: Called if no watchers are left that need each step, before another one can be added.
    func notify(_ look: () -> (status: NodeStatus, hasEnded: Bool), whenEmpty: () -> Void) {
        state.withLock { watchers in
            let (status, hasEnded) = look()
            for watcher in watchers where !watcher.isOver { watcher.notify(status, hasEnded: hasEnded) }
            watchers.removeAll { hasEnded || $0.isOver }
            if !watchers.contains(where: \.needsEachStep) { whenEmpty() }
        }
    }

    /// Reports an event that is not a change of the status.
    ///
    /// - Parameter look: Returns the current status. The caller may have seen it already, so its events come first.
    func notify(_ event: NodeEvent, after look: () -> NodeStatus) {
        state.withLock { watchers in
            for case let watcher as EventSequence in watchers where !watcher.isOver {
                watcher.notify(look(), hasEnded: false)
                watcher.notify(event)
            }
        }
    }
}

/// An observer of a node. Its methods are called on one thread at a time, except `end`, which can be called on any
/// thread.
class Watcher: @unchecked Sendable {
    // @unchecked: `ended` is behind its lock, and subclasses are used only under the lock of ``Watchers``.
    private let ended = Locked(false)
    init() {}

    final var isOver: Bool { ended.withLock { $0 } }
    /// Stops all notifications. The watcher is removed soon afterwards.
    final func end() { ended.withLock { $0 = true } }

    /// If false, the watcher may be notified only when a role begins, and when the node ends.
    var needsEachStep: Bool { true }

    /// Subclasses override this method.
    func notify(_ status: NodeStatus, hasEnded: Bool) {}
}

/// Waits until the status fulfils a caller's condition.
final class StatusWait: Watcher, @unchecked Sendable {
    // @unchecked: as its superclass.
    let call: PendingStatus
    private let isDue: @Sendable (NodeStatus) throws -> Bool

    init(_ call: PendingStatus, _ isDue: @escaping @Sendable (NodeStatus) throws -> Bool) {
        self.call = call
        self.isDue = isDue
    }

    override func notify(_ status: NodeStatus, hasEnded: Bool) {
        guard !call.isSettled else { return end() }
        do {
            if try isDue(status) {
                call.succeed(status)
            } else if hasEnded {
                let why = status.stopReason.map { ": \($0.message)" } ?? ""
                call.fail(RaftError(.stopped, "node \(status.id) has stopped\(why)"))
            } else {
                return
            }
        } catch {
            call.fail(RaftError(error, or: .invalidConfiguration))
        }
        end()
    }
}

/// A caller that waits for a status.
final class PendingStatus: PendingValue<NodeStatus>, @unchecked Sendable {
    // @unchecked: as its superclass.
}

/// Passes each status to an async sequence, which keeps only the newest.
final class StatusSequence: Watcher, @unchecked Sendable {
    // @unchecked: as its superclass.
    private let give: @Sendable (NodeStatus) -> Void
    private let finish: @Sendable () -> Void

    init(give: @escaping @Sendable (NodeStatus) -> Void, finish: @escaping @Sendable () -> Void) {
        self.give = give
        self.finish = finish
    }

    override func notify(_ status: NodeStatus, hasEnded: Bool) {
        give(status)
        if hasEnded { finish() }
    }
}

/// Passes the events between two statuses to an async sequence.
final class EventSequence: Watcher, @unchecked Sendable {
    // @unchecked: as its superclass.
    /// Nil before the first status.
    private var last: NodeStatus?
    private var missed = 0
    /// Returns false if there is no room.
    private let give: @Sendable (NodeEvent) -> Bool
    private let finish: @Sendable (_ last: [NodeEvent]) -> Void

    init(give: @escaping @Sendable (NodeEvent) -> Bool, finish: @escaping @Sendable ([NodeEvent]) -> Void) {
        self.give = give
        self.finish = finish
    }

    override func notify(_ status: NodeStatus, hasEnded: Bool) {
        for event in last.map({ NodeEvent.between($0, status) }) ?? [] { notify(event) }
        last = status
        guard hasEnded else { return }
        finish((missed > 0 ? [.missed(missed)] : []) + [.stopped(status.stopReason)])
    }

    func notify(_ event: NodeEvent) {
        if missed > 0 {
            guard give(.missed(missed)) else {
                missed += 1
                return
            }
            missed = 0
        }
        if !give(event) { missed += 1 }
    }
}

/// Reports when this node gains and loses leadership. The two events strictly alternate.
final class LeadershipWatcher: Watcher, @unchecked Sendable {
    // @unchecked: as its superclass.
    private var led: Term?
    private let change: @Sendable (LeadershipChange) -> Void

    init(_ change: @escaping @Sendable (LeadershipChange) -> Void) { self.change = change }

    override var needsEachStep: Bool { false }

    override func notify(_ status: NodeStatus, hasEnded: Bool) {
        let leads = status.role == .leader && !hasEnded ? status.currentTerm : nil
        guard leads != led else { return }
        if let led { change(.lost(term: led)) }
        if let leads { change(.gained(term: leads)) }
        led = leads
    }
}
