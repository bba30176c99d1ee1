import Foundation
import RaftActors

/// A service whose values have two forms in JSON.
@main
enum Diary: ActorProgram {
    static let actors: [any ReplicatedActor.Type] = [Day.self]
    static let groupCount = 1
    static func allows(_ call: ActorCall) -> Bool { true }

    struct Undelivered: Error {}

    static func run(on host: ActorHost<Self>) async {
        host.onEffect(of: Day.self) { _, _, _, _ in throw Undelivered() }
    }
}

struct Appointment: Codable, Hashable {
    var start: Date
    var length: Duration
    var fee: Decimal
    var link: URL
}

struct Day: ReplicatedActor {
    static let kind = "day"
    static let messages: [any ActorMessage<Self>.Type] = [Add.self, Remind.self]
    static let queries: [any ActorQuery<Self>.Type] = [Appointments.self]
    typealias Effect = Date

    var appointments: [Appointment] = []

    mutating func fire(_ timer: Date, in context: inout Context) {}

    struct Add: ActorMessage {
        static let name = "add"
        var appointment: Appointment

        func apply(to day: inout Day) -> Date {
            day.appointments.append(appointment)
            return appointment.start
        }
    }

    /// Leaves a timer and an effect that stay pending.
    struct Remind: ActorMessage {
        static let name = "remind"
        var date: Date

        func apply(to day: inout Day, in context: inout Day.Context) {
            context.setTimer(date, after: .seconds(100 * 365 * 86_400))
            context.request(date)
        }
    }

    struct Appointments: ActorQuery {
        static let name = "appointments"
        func answer(from day: Day) -> [Appointment] { day.appointments }
    }
}
