internal import RaftActors

// Counters in three styles: as actors, as an application with an enum, and as a bare state machine.

struct Counter: ReplicatedActor {
    static let kind = "counter"
    static let messages: [any ActorMessage<Self>.Type] = [Add.self]
    var total = 0
}

struct Add: ActorMessage {
    static let name = "add"
    var amount = 1

    func apply(to counter: inout Counter) -> Int {
        counter.total += amount
        return counter.total
    }
}

enum Counters: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Counter.self]
    static func allows(_ call: ActorCall) -> Bool { false }
}

enum CountersInOneGroup: ActorService {
    static let actors = Counters.actors
    static let groupCount = 1
    static func allows(_ call: ActorCall) -> Bool { false }
}

struct EnumCounters: ReplicatedApplication, Codable {
    enum Command: ReplicatedCommand, Codable { case add(id: String, amount: Int) }
    private var counters: [String: Counter] = [:]

    mutating func apply(_ command: Command, in context: inout ApplicationContext<Self>) -> Int {
        switch command {
        case .add(let id, let amount): Add(amount: amount).apply(to: &counters[id, default: Counter()])
        }
    }
}

struct RawCounter: StateMachine, Codable {
    struct Command: ReplicatedCommand {
        var isCertainlyDecodable: Bool { true }
        init() {}
        init(decoding bytes: ArraySlice<UInt8>) {}
        func encode(into bytes: inout [UInt8]) { bytes += repeatElement(1, count: 16) }
    }
    private var total = 0

    mutating func apply(_ command: Command, at id: LogID) -> Int {
        total += 1
        return total
    }
}
