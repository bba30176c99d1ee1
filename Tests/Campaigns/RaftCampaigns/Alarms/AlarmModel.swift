internal import Raft
internal import RaftApplication

/// What the time, the timers and the effects of ``Alarms`` must do, without any of their code.
struct AlarmModel {
    private(set) var events: [Alarms.Event] = []
    /// In the order in which they were set.
    private var timers: [(alarm: Int, due: LeaderTime)] = []
    private var requested: [EffectID: Int] = [:]
    private var done: Set<EffectID> = []

    /// Invariant A1: All members apply the same commands and fire the same timers, with the same times.
    ///
    /// Invariant A2: The time never goes backwards, and wrong clocks move it only if they are a quorum. It lags behind
    /// the slowest clock by no more than the delay with which the members' clock readings reach the leader.
    ///
    /// Invariant A3: Timers fire once, in order, not early, and not after they were cancelled or moved.
    ///
    /// - Parameter earliest: the least time that a leader can have given to a command.
    mutating func check(
        _ event: Alarms.Event, number: Int, on node: NodeID, earliest: (Alarms.Command) -> LeaderTime
    ) -> Violation? {
        guard number == events.count else {
            if events.indices.contains(number), events[number] == event { return nil }
            return Violation(invariant: "A1", text: "node \(node) has \(event) as event \(number), unlike the others")
        }
        if let last = events.last, event.time < last.time {
            return Violation(
                invariant: "A2", text: "the time went back from \(last.time) to \(event.time) at entry \(event.entry)")
        }
        events.append(event)
        switch event.kind {
        case .applied(let command):
            if case let least = earliest(command), event.time < least {
                return Violation(
                    invariant: "A2",
                    text: "entry \(event.entry) has \(event.time), but every clock had passed \(least)")
            }
            set(command.alarm, command.milliseconds.map { event.time + .milliseconds($0) })
        case .fired(let alarm, let id):
            guard let first = timers.min(by: { $0.due < $1.due }), first.alarm == alarm, first.due <= event.time else {
                return Violation(
                    invariant: "A3", text: "timer \(alarm) fired at \(event.time), but the timers are \(timers)")
            }
            set(alarm, nil)
            if alarm >= Alarms.echoDistance { set(alarm - Alarms.echoDistance, event.time) }
            guard requested.updateValue(alarm, forKey: id) == nil else {
                return Violation(invariant: "A4", text: "two effects have the id \(id)")
            }
        }
        return nil
    }

    private mutating func set(_ alarm: Int, _ due: LeaderTime?) {
        timers.removeAll { $0.alarm == alarm }
        if let due { timers.append((alarm, due)) }
    }

    /// Invariant A4: An effect runs only if a committed entry asked for it, and no two have one id.
    func check(effect alarm: Int, _ id: EffectID) -> Violation? {
        requested[id] == alarm
            ? nil
            : Violation(invariant: "A4", text: "effect \(id) ran with \(alarm), which no committed entry has asked for")
    }

    mutating func noteDone(_ id: EffectID) { done.insert(id) }

    /// Invariant A5: After all faults are repaired, every timer fires, and every effect is done and leaves the state.
    var remaining: Violation? {
        if let timer = timers.first { return Violation(invariant: "A5", text: "timer \(timer.alarm) has not fired") }
        return requested.keys.filter { !done.contains($0) }.min().map {
            Violation(invariant: "A5", text: "effect \($0) was never done")
        }
    }
}
