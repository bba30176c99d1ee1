public import Raft

/// Refuses the mistaken forms of the requirements that applications and actors share. See `Undeclared`.
@_documentation(visibility: internal)
public protocol AgendaForms {
    associatedtype FormOfStaticMigrations = [StateMigration<Self>]
    static var migrations: FormOfStaticMigrations { get }
    associatedtype FormOfInstanceMigrations: Collection = EmptyCollection<StateMigration<Self>>
    where FormOfInstanceMigrations.Element == StateMigration<Self>
    var migrations: FormOfInstanceMigrations { get }
    static func checkMigrations()

    associatedtype FormOfInstanceLimitsEffect = Undeclared
    func limits(of effect: FormOfInstanceLimitsEffect) -> EffectLimits
    associatedtype FormOfLimitsEffect = Undeclared
    associatedtype FormOfLimitsResult = EffectLimits
    associatedtype FormOfLimitsError: Error = Never
    static func limits(of effect: FormOfLimitsEffect) throws(FormOfLimitsError) -> FormOfLimitsResult
    static func checkLimits()

    /// Without the context. The refining protocols check it.
    associatedtype FormOfShortGaveUpEffect = Undeclared
    mutating func gaveUp(on effect: FormOfShortGaveUpEffect, reason: String) throws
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
where
    FormOfStaticMigrations == [StateMigration<Self>], FormOfInstanceMigrations == EmptyCollection<StateMigration<Self>>
{
    public static func checkMigrations() {}
}

@_documentation(visibility: internal)
extension AgendaForms
where FormOfInstanceLimitsEffect == Undeclared, FormOfLimitsResult == EffectLimits, FormOfLimitsError == Never {
    public static func checkLimits() {}
}
