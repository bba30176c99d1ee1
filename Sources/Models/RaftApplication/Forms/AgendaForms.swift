public import Raft

/// Refuses the mistaken forms of the requirements that applications and actors share. See `Undeclared`.
@_documentation(visibility: internal)
public protocol AgendaForms {
    associatedtype StaticMigrations = [StateMigration<Self>]
    static var migrations: StaticMigrations { get }
    associatedtype InstanceMigrations: Collection = EmptyCollection<StateMigration<Self>>
    where InstanceMigrations.Element == StateMigration<Self>
    var migrations: InstanceMigrations { get }
    static func checkMigrations()

    associatedtype InstanceLimitsEffect = Undeclared
    func limits(of effect: InstanceLimitsEffect) -> EffectLimits
    associatedtype LimitsEffect = Undeclared
    associatedtype LimitsResult = EffectLimits
    associatedtype LimitsError: Error = Never
    static func limits(of effect: LimitsEffect) throws(LimitsError) -> LimitsResult
    static func checkLimits()

    /// Without the context. The refining protocols check it.
    associatedtype ShortGaveUpEffect = Undeclared
    mutating func gaveUp(on effect: ShortGaveUpEffect, reason: String) throws
}

@_documentation(visibility: internal)
extension AgendaForms {
    public var migrations: EmptyCollection<StateMigration<Self>> { EmptyCollection() }
    public func limits(of effect: Undeclared) -> EffectLimits { EffectLimits() }
    public func gaveUp(on effect: Undeclared, reason: String) {}

    @available(
        *, unavailable,
        message: "declare `static let migrations: [StateMigration<Self>]`, and give no other static property that name"
    )
    public static func checkMigrations() {}

    @available(*, unavailable, message: "declare `static func limits(of effect: Effect) -> EffectLimits`")
    public static func checkLimits() {}
}

@_documentation(visibility: internal)
extension AgendaForms
where StaticMigrations == [StateMigration<Self>], InstanceMigrations == EmptyCollection<StateMigration<Self>> {
    public static func checkMigrations() {}
}

@_documentation(visibility: internal)
extension AgendaForms where InstanceLimitsEffect == Undeclared, LimitsResult == EffectLimits, LimitsError == Never {
    public static func checkLimits() {}
}
