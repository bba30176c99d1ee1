internal import Raft

/// What the leader of an application tells `raft status` and the metrics.
package struct AgendaStatus: Sendable {
    package var timerCount = 0, heldTimerCount = 0, effectCount = 0
    package var heldEffectCount = 0
    /// How far the time is ahead of the clocks of a quorum.
    package var offset = Duration.zero
    var failures: [EffectID: SchedulerRules.Failure] = [:]
    var skews: [(member: NodeID, skew: Duration)] = []
    var hasPerformer = true
    /// Of the messages between actors: those that are not known to have arrived, and those that could not be delivered.
    package var messageCount = 0, returnedMessageCount = 0
    /// Those that are held, or are undelivered and not handled by the program.
    package var parkedMessageCount = 0, parkedMessageBytes = 0
    /// Whether one of the problems is a gap that a recovery has left.
    package var hasMessageGap = false
    var deliveryProblems: [String] = []

    /// Well above the tolerance, because a late answer makes a clock seem behind.
    static let notableSkew = Duration.seconds(5)

    package var failingEffectCount: Int { failures.count }

    var timeProblems: [String] {
        var lines = skews.filter { $0.skew.magnitude > Self.notableSkew }.map { member, skew in
            "the clock of node \(member) is \(skew.magnitude.components.seconds) s \(skew > .zero ? "ahead of" : "behind") the time that a quorum has reached; synchronize the clocks"
        }
        if offset > Self.notableSkew {
            lines.append(
                "the application's time is \(offset.components.seconds) s ahead of the clocks of a quorum; if they are right, run `raft time reset`"
            )
        }
        if heldTimerCount > 0 {
            lines.append(
                "timers that are held: \(heldTimerCount); see `raft timer list`")
        }
        return lines
    }

    package var problems: [String] {
        var lines = deliveryProblems + timeProblems
        if heldEffectCount > 0 { lines.append("effects that are held: \(heldEffectCount); see `raft held list`") }
        if let (id, failure) = failures.min(by: { $0.key < $1.key }) {
            lines.append(
                "failing effects: \(failures.count); see `raft effect list`. The oldest is \(id), after attempt \(failure.count): \(failure.reason)"
            )
        }
        if !hasPerformer, effectCount > 0 {
            lines.append(
                "the leader runs no effects (\(effectCount) waiting); call performEffects on every member (for actors, onEffect)"
            )
        }
        return lines
    }

    var gauges: [String: Double] {
        [
            "timers": Double(timerCount), "held_timers": Double(heldTimerCount),
            "held_effects": Double(heldEffectCount),
            "pending_effects": Double(effectCount), "failing_effects": Double(failures.count),
            "pending_messages": Double(messageCount), "undelivered_messages": Double(returnedMessageCount),
            "parked_messages": Double(parkedMessageCount), "parked_message_bytes": Double(parkedMessageBytes),
            "time_offset_seconds": offset / .seconds(1),
            "clock_skew_seconds": (skews.map(\.skew.magnitude).max() ?? .zero) / .seconds(1),
        ]
    }
}
