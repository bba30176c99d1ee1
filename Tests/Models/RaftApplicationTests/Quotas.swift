import RaftApplication

/// The releases of one kind of actor.
protocol Quota: ReplicatedActor {
    static var release: UInt32 { get }
    var total: Int { get }
    mutating func use(_ count: Int)
}

extension Quota {
    static var kind: String { "quota" }
    static var release: UInt32 { 2 }
    static var messages: [any ActorMessage<Self>.Type] { [UseQuota<Self>.self] }
    static var queries: [any ActorQuery<Self>.Type] { [QuotaTotal<Self>.self] }
    var total: Int { 0 }
    mutating func use(_ count: Int) {}
}

struct UseQuota<Target: Quota>: ActorMessage {
    static var name: String { "use" }
    var count = 1

    func apply(to quota: inout Target, in context: inout ActorContext<Target>) -> Int {
        quota.use(count)
        return quota.total
    }
}

struct QuotaTotal<Target: Quota>: ActorQuery {
    static var name: String { "total" }
    func answer(from quota: Target) -> Int { quota.total }
}

enum Quotas<Target: Quota>: ActorService {
    static var actors: [any ReplicatedActor.Type] { [Target.self] }
    static var version: UInt32 { Target.release }
    static func allows(_ call: ActorCall) -> Bool { true }
}

struct FirstQuota: Quota {
    static let release: UInt32 = 1
    var left = 100
    var total: Int { left }
    mutating func use(_ count: Int) { left -= count }
}

/// Moves `left` to `remaining`, and adds 20. A second run of that would lose the value.
struct MigratedQuota: Quota {
    static let migrations = [StateMigration<Self>(to: 2) { ($0.remaining, $0.left) = ($0.left.map { $0 + 20 }, nil) }]
    var left: Int? = 100
    var remaining: Int?
    var total: Int { remaining ?? left ?? -1 }

    mutating func use(_ count: Int) {
        left? -= count
        remaining? -= count
    }
}
