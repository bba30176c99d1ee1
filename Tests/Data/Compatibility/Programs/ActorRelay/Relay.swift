import Foundation
import RaftActors

/// A service that leaves work unfinished whenever it stops: keys, an effect, messages between actors, and holds.
@main
enum Relay: ActorProgram {
    static let actors: [any ReplicatedActor.Type] = [Runner.self, Till.self]
    static let groupCount = 2
    /// Later releases must still find the recorded keys.
    static let keyLifetime = Duration.seconds(100 * 365 * 86_400)
    static func allows(_ call: ActorCall) -> Bool { true }

    /// A file stands for a bug, so that the same program can also play the corrected one.
    static var isBroken: Bool { FileManager.default.fileExists(atPath: "broken") }

    struct Undelivered: Error {}

    static func run(on host: ActorHost<Self>) async {
        host.onEffect(of: Till.self) { total, _, key, _ in
            print("receipt \(key) for \(total)")
            if isBroken { throw Undelivered() }
        }
    }
}

/// Sends numbered messages to another runner, and a further one for each reply. So some are always under way.
struct Runner: ReplicatedActor, Equatable {
    static let kind = "runner"
    static let messages: [any ActorMessage<Self>.Type] = [Start.self, Stop.self, Ping.self, Pong.self]
    static let queries: [any ActorQuery<Self>.Type] = [Counts.self]

    var partner: String?
    var sent = 0
    var answered = 0
    var received = 0
    var isInOrder = true

    private mutating func ping(in context: inout Context) {
        guard let partner else { return }
        sent += 1
        context.send(Ping(number: sent), to: partner, reply: Pong.self)
    }

    struct Start: ActorMessage {
        static let name = "start"
        var partner: String

        func apply(to runner: inout Runner, in context: inout Runner.Context) {
            runner.partner = partner
            for _ in 1...2 { runner.ping(in: &context) }
        }
    }

    struct Stop: ActorMessage {
        static let name = "stop"
        func apply(to runner: inout Runner) { runner.partner = nil }
    }

    struct Ping: ActorMessage {
        static let name = "ping"
        static let isOpenToClients = false
        var number: Int

        func apply(to runner: inout Runner) -> Int {
            runner.received += 1
            if number != runner.received { runner.isInOrder = false }
            return number
        }
    }

    struct Pong: ActorReply {
        static let name = "pong"
        var number: Int

        init(_ request: Ping, reply: Int) { number = reply }

        func apply(to runner: inout Runner, in context: inout Runner.Context) {
            runner.answered += 1
            if number != runner.answered { runner.isInOrder = false }
            runner.ping(in: &context)
        }
    }

    struct Counts: ActorQuery {
        static let name = "counts"
        func answer(from runner: Runner) -> Runner { runner }
    }
}

struct Till: ReplicatedActor {
    static let kind = "till"
    static let messages: [any ActorMessage<Self>.Type] = [Pay.self, Tip.self, TipLater.self]
    static let queries: [any ActorQuery<Self>.Type] = [Total.self]
    typealias Effect = Int

    var total = 0

    private mutating func tip() {
        precondition(!Relay.isBroken)
        total += 100
    }

    mutating func fire(_ timer: String, in context: inout Context) { tip() }

    struct Pay: ActorMessage {
        static let name = "pay"

        func apply(to till: inout Till, in context: inout Till.Context) -> Int {
            till.total += 1
            context.request(till.total)
            return till.total
        }
    }

    struct Tip: ActorMessage {
        static let name = "tip"
        func apply(to till: inout Till) { till.tip() }
    }

    struct TipLater: ActorMessage {
        static let name = "tip-later"

        func apply(to till: inout Till, in context: inout Till.Context) {
            context.setTimer("tip", after: .milliseconds(100))
        }
    }

    struct Total: ActorQuery {
        static let name = "total"
        func answer(from till: Till) -> Int { till.total }
    }
}
