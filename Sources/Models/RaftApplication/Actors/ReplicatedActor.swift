/// A kind of named, replicated value that changes only by its messages and timers.
///
/// ```swift
/// struct Inventory: ReplicatedActor {
///     static let kind = "inventory"
///     static let messages: [any ActorMessage<Self>.Type] = [Restock.self]
///     var stock = 0
///
///     struct Restock: ActorMessage {
///         static let name = "restock"
///         var count: Int
///         func apply(to inventory: inout Inventory) { inventory.stock += count }
///     }
/// }
/// ```
///
/// An actor exists from its first message until it calls ``ActorContext/remove()``. It is a value without objects in it.
/// Its state, timers and effects are stored by the names of their properties, and must stay decodable.
///
/// On each replica, an id above 15 bytes takes about 60 bytes plus its length, and a pending timer about 350 bytes.
///
/// If a state cannot be read back, its group makes no snapshots, so backups fail, and `raft group list` shows the
/// error. Roll out a fix. If a message corrects the actor, clear the error with
/// `raft snapshot trigger --group`.
///
/// If `Timer` or `Effect` is not an enum, all its values share one name for a quarantine, such as `account/timer`.
public protocol ReplicatedActor: Codable, Sendable, ActorForms {
    /// What a timer is for. Equal values are the same timer of one actor.
    associatedtype Timer: Codable & Hashable & Sendable = Never
    /// Work outside the cluster.
    associatedtype Effect: Codable & Sendable = Never
    /// What a message or a timer can use.
    typealias Context = ActorContext<Self>

    /// The stored name of this kind: 1 to 64 ASCII letters, digits, `-` and `_`. It must never change; the type's name may.
    static var kind: String { get }
    /// All messages that it takes, including those that only old log entries hold.
    static var messages: [any ActorMessage<Self>.Type] { get }
    /// All queries that it answers. The default is none.
    static var queries: [any ActorQuery<Self>.Type] { get }
    /// Takes effect if `static` is forgotten.
    @_documentation(visibility: internal)
    var queries: [any ActorQuery<Self>.Type] { get }
    /// The changes of the state at new versions of the service. An actor that is created later gets them after ``init()``.
    /// The default is none.
    static var migrations: [StateMigration<Self>] { get }

    /// Creates the state before the first message. It must never change.
    init()

    /// Called once for a timer that is due, on every replica at the same entry.
    mutating func fire(_ timer: Timer, in context: inout ActorContext<Self>)

    /// The queue and the limits of an effect. Kinds never share a queue. By default each has one, and no effect is given up.
    static func limits(of effect: Effect) -> EffectLimits

    /// Called once for an effect that has failed ``EffectLimits/maximumAttempts`` times, unless the actor was removed since
    /// it asked. No further attempt begins. An earlier one may have done its work all the same, as after a timeout.
    mutating func gaveUp(on effect: Effect, reason: String, in context: inout ActorContext<Self>)

    /// Called once for each of its messages that cannot be delivered, unless the actor was removed since. Then, and if you do
    /// not implement this method, the message waits for an operator in `raft held list`.
    ///
    /// `context.backlog` does not count such parked messages, and the end of a quarantine does not send them again. So
    /// without this method, run `raft held retry undelivered` after a long quarantine.
    ///
    /// An operator's retry sends the message again. If it has lost its contents, the retry only calls this method
    /// again.
    mutating func undelivered(_ message: UndeliveredMessage, in context: inout ActorContext<Self>)
}

extension ReplicatedActor {
    public static var queries: [any ActorQuery<Self>.Type] { Self().queries }

    @_documentation(visibility: internal)
    public var queries: [any ActorQuery<Self>.Type] { [] }

    public static var migrations: [StateMigration<Self>] { [] }

    public static func limits(of effect: Effect) -> EffectLimits { EffectLimits() }

    public mutating func gaveUp(on effect: Effect, reason: String, in context: inout ActorContext<Self>) {}

    public mutating func undelivered(_ message: UndeliveredMessage, in context: inout ActorContext<Self>) {
        context.requests.ignoresUndelivered = true
    }
}

extension ReplicatedActor where Timer == Never {
    public mutating func fire(_ timer: Never, in context: inout ActorContext<Self>) {}
}
