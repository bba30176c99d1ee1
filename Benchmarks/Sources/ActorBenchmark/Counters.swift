internal import RaftActors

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
