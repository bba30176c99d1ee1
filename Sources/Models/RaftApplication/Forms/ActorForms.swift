public import Raft

/// Refuses the mistaken forms of the requirements of ``ReplicatedActor``. See `Undeclared`.
@_documentation(visibility: internal)
public protocol ActorForms: AgendaForms {
    associatedtype FormOfStaticQueries = Undeclared
    static var queries: FormOfStaticQueries { get }
    static func checkQueries()

    associatedtype FormOfGaveUpEffect = Undeclared
    associatedtype FormOfGaveUpContext = Undeclared
    associatedtype FormOfGaveUpError: Error = Never
    mutating func gaveUp(on effect: FormOfGaveUpEffect, reason: String, in context: inout FormOfGaveUpContext)
        throws(FormOfGaveUpError)
    /// The form of an application.
    associatedtype FormOfOtherGaveUpEffect = Undeclared
    associatedtype FormOfOtherGaveUpContext = Undeclared
    mutating func gaveUp(
        on effect: FormOfOtherGaveUpEffect, id: EffectID, reason: String, in context: inout FormOfOtherGaveUpContext)
        throws
    static func checkGaveUp()

    associatedtype FormOfUndeliveredContext = Undeclared
    associatedtype FormOfUndeliveredError: Error = Never
    mutating func undelivered(_ message: UndeliveredMessage, in context: inout FormOfUndeliveredContext)
        throws(FormOfUndeliveredError)
    associatedtype FormOfShortUndelivered = Undeclared
    mutating func undelivered(_ message: UndeliveredMessage) throws -> FormOfShortUndelivered
    static func checkUndelivered()
}

@_documentation(visibility: internal)
extension ActorForms {
    public func gaveUp(on effect: Undeclared, id: EffectID, reason: String, in context: inout Undeclared) {}
    public func undelivered(_ message: UndeliveredMessage) -> Undeclared { Undeclared() }

    @available(*, unavailable, message: "declare `static let queries: [any ActorQuery<Self>.Type]`, with that type")
    public static func checkQueries() {}

    @available(
        *, unavailable,
        message:
            "declare `gaveUp(on effect: Effect, reason: String, in context: inout Context)`, without `throws`, and no other form"
    )
    public static func checkGaveUp() {}

    @available(
        *, unavailable,
        message:
            "declare `undelivered(_ message: UndeliveredMessage, in context: inout Context)`, without `throws`, and no other form"
    )
    public static func checkUndelivered() {}
}

@_documentation(visibility: internal)
extension ReplicatedActor where FormOfStaticQueries == [any ActorQuery<Self>.Type] {
    public static func checkQueries() {}
}

@_documentation(visibility: internal)
extension ReplicatedActor
where
    FormOfGaveUpEffect == Effect, FormOfGaveUpError == Never, FormOfOtherGaveUpEffect == Undeclared,
    FormOfShortGaveUpEffect == Undeclared
{
    public static func checkGaveUp() {}
}

@_documentation(visibility: internal)
extension ActorForms where FormOfUndeliveredError == Never, FormOfShortUndelivered == Undeclared {
    public static func checkUndelivered() {}
}
