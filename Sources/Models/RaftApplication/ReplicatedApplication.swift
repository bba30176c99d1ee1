public import Raft

/// A state machine that can also read the time, set timers, and ask for work outside the cluster.
///
/// ```swift
/// struct Reminders: ReplicatedApplication, Codable {
///     struct Command: ReplicatedCommand, Codable { var text: String, seconds: Int }
///
///     mutating func apply(_ command: Command, in context: inout Context) -> Bool {
///         context.setTimer(command.text, after: .seconds(command.seconds))
///         return true
///     }
///     mutating func fire(_ text: String, in context: inout Context) { context.request(text) }
///     typealias Effect = String
/// }
/// ```
///
/// It lives in memory, and is as deterministic as any `StateMachine`. Its timers and effects are replicated with it, and
/// are part of its snapshots. So their types must stay decodable, like the commands.
public protocol ReplicatedApplication: InMemoryStateMachine, ApplicationForms {
    override associatedtype Command
    /// What `apply` returns: nothing, any `Codable` value, a `Result` of such values, or a `ReplicatedOutput`.
    override associatedtype Output
    /// What a timer is for. Equal values are the same timer.
    associatedtype Timer: Codable & Hashable & Sendable = Never
    /// Work outside the cluster, such as a mail to send.
    associatedtype Effect: Codable & Sendable = Never
    /// What readers can follow. It must stay decodable. The name `Event` would hide a program's own type of that name.
    associatedtype EmittedEvent: Codable & Sendable = Never
    /// What a command or a timer can use.
    typealias Context = ApplicationContext<Self>

    /// Applies one committed command.
    ///
    /// - Throws: Only if the application cannot continue, as for `StateMachine.apply(_:at:)`.
    mutating func apply(_ command: Command, in context: inout ApplicationContext<Self>) throws -> Output

    /// Called once for a timer that is due, on every member at the same entry. Timers fire in the order of their times.
    mutating func fire(_ timer: Timer, in context: inout ApplicationContext<Self>) throws

    /// The queue and the limits of an effect. By default all share one queue, and none is given up. Runs on the leader, and
    /// must be quick.
    static func limits(of effect: Effect) -> EffectLimits

    /// Called once for an effect that has failed ``EffectLimits/maximumAttempts`` times, on every member at the same entry.
    /// No further attempt begins. An earlier one may have done its work all the same, as after a timeout.
    mutating func gaveUp(on effect: Effect, id: EffectID, reason: String, in context: inout ApplicationContext<Self>)
        throws

    /// The most bytes of the latest events that are kept, in memory and in snapshots. The default is 16 MiB.
    /// An event takes its encoded size and 28 bytes.
    static var maximumEventBytes: Int { get }

    /// The changes of the state at new versions of the program. The default is none.
    static var migrations: [StateMigration<Self>] { get }

    /// The `Configuration.applicationVersion` in which a plain state machine became this application; 0 (the default) if
    /// it always was one.
    ///
    /// Until every member has that version, commands and snapshots are written as before. So a command that existed before
    /// may use the time, the caller, timers and effects only if ``ApplicationContext/hasTime``.
    static var firstVersion: UInt32 { get }

    /// For ``ActorGroup``. Leave it nil.
    @_documentation(visibility: internal)
    static var actorHooks: ActorHooks<Self>? { get }
}

extension ReplicatedApplication {
    public static var firstVersion: UInt32 { 0 }

    public static var maximumEventBytes: Int { 16 << 20 }

    @_documentation(visibility: internal)
    public static var actorHooks: ActorHooks<Self>? { nil }

    public static var migrations: [StateMigration<Self>] { [] }

    public static func limits(of effect: Effect) -> EffectLimits { EffectLimits() }

    public mutating func gaveUp(
        on effect: Effect, id: EffectID, reason: String, in context: inout ApplicationContext<Self>
    ) {}

    /// Always throws, because an application needs its context. Nodes never call it.
    public mutating func apply(_ command: Command, at id: LogID) throws -> Output {
        throw RaftError(
            .invalidConfiguration,
            "\(Self.self) needs the context of a node to apply a command; run it in a TestCluster")
    }

    @_documentation(visibility: internal)
    public static var engineChoice: EngineChoice<Self>? { EngineChoice(ApplicationEngine<Self>.self) }
}

extension ReplicatedApplication where Timer == Never {
    public mutating func fire(_ timer: Never, in context: inout ApplicationContext<Self>) {}
}
