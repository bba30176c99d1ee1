internal import Raft
internal import RaftApplication

/// The application of the simulation: alarms that are set, moved and cancelled, and ring as effects.
struct Alarms: ReplicatedApplication, Codable {
    struct Command: ReplicatedCommand, Codable, Hashable {
        var alarm: Int
        /// Nil cancels the alarm.
        var milliseconds: Int?
        /// When the client sent it, in nanoseconds of true time.
        var sentAt: Int64
    }
    /// What a member has done, as it reports it.
    struct Event: Hashable {
        enum Kind: Hashable {
            case applied(Command)
            case fired(alarm: Int, EffectID)
        }
        var kind: Kind
        var entry: LogID
        var time: LeaderTime
    }
    typealias Effect = Int
    private enum CodingKeys: CodingKey { case eventCount }

    /// An alarm with a higher number at once sets the alarm whose number is lower by this distance.
    static let echoDistance = 6

    private(set) var eventCount = 0
    var report: @Sendable (_ number: Int, Event) -> Void = { _, _ in }

    static var execution: StateMachineExecution { .inline }
    func localProperties() -> LocalProperties<Self> { LocalProperties { [report] in $0.report = report } }

    mutating func apply(_ command: Command, in context: inout Context) -> Int {
        if let milliseconds = command.milliseconds {
            context.setTimer(command.alarm, after: .milliseconds(milliseconds))
        } else {
            context.cancelTimer(command.alarm)
        }
        note(.applied(command), context)
        return eventCount
    }

    mutating func fire(_ alarm: Int, in context: inout Context) {
        if alarm >= Self.echoDistance { context.setTimer(alarm - Self.echoDistance, after: .zero) }
        note(.fired(alarm: alarm, context.request(alarm)), context)
    }

    private mutating func note(_ kind: Event.Kind, _ context: Context) {
        report(eventCount, Event(kind: kind, entry: context.entry, time: context.now))
        eventCount += 1
    }
}
