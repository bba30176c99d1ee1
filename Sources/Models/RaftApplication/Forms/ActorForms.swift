public import Raft

/// Refuses the mistaken forms of the requirements of ``ReplicatedActor``. See `Undeclared`.
@_documentation(visibility: internal)
public protocol ActorForms: AgendaForms {
    associatedtype StaticQueries = Undeclared
    static var queries: StaticQueries { get }
    static func checkQueries()

    associatedtype GaveUpEffect = Undeclared
    associatedtype GaveUpContext = Undeclared
    associatedtype GaveUpError: Error = Never
    mutating func gaveUp(on effect: GaveUpEffect, reason: String, in context: inout GaveUpContext) throws(GaveUpError)
    /// The form of an application.
    associatedtype OtherGaveUpEffect = Undeclared
    associatedtype OtherGaveUpContext = Undeclared
    mutating func gaveUp(
        on effect: OtherGaveUpEffect, id: EffectID, reason: String, in context: inout OtherGaveUpContext) throws
    static func checkGaveUp()

    associatedtype UndeliveredContext = Undeclared
    associatedtype UndeliveredError: Error = Never
    mutating func undelivered(_ message: UndeliveredMessage, in context: inout UndeliveredContext)
        throws(UndeliveredError)
    associatedtype ShortUndelivered = Undeclared
    mutating func undelivered(_ message: UndeliveredMessage) throws -> ShortUndelivered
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
extension ReplicatedActor where StaticQueries == [any ActorQuery<Self>.Type] {
    public static func checkQueries() {}
}

@_documentation(visibility: internal)
extension ReplicatedActor
where GaveUpEffect == Effect, GaveUpError == Never, OtherGaveUpEffect == Undeclared, ShortGaveUpEffect == Undeclared {
    public static func checkGaveUp() {}
}

@_documentation(visibility: internal)
extension ActorForms where UndeliveredError == Never, ShortUndelivered == Undeclared {
    public static func checkUndelivered() {}
}
