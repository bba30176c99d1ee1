public import Raft

/// Refuses the mistaken forms of the requirements of ``ReplicatedApplication``. See `Undeclared`.
@_documentation(visibility: internal)
public protocol ApplicationForms: AgendaForms {
    associatedtype StaticFirstVersion = UInt32
    static var firstVersion: StaticFirstVersion { get }
    associatedtype InstanceFirstVersion = Undeclared
    var firstVersion: InstanceFirstVersion { get }
    static func checkFirstVersion()

    associatedtype GaveUpEffect = Undeclared
    associatedtype GaveUpContext = Undeclared
    mutating func gaveUp(on effect: GaveUpEffect, id: EffectID, reason: String, in context: inout GaveUpContext) throws
    /// The form of an actor.
    associatedtype OtherGaveUpEffect = Undeclared
    associatedtype OtherGaveUpContext = Undeclared
    mutating func gaveUp(on effect: OtherGaveUpEffect, reason: String, in context: inout OtherGaveUpContext) throws
    static func checkGaveUp()
}

@_documentation(visibility: internal)
extension ApplicationForms {
    public var firstVersion: Undeclared { Undeclared() }
    public func gaveUp(on effect: Undeclared, reason: String, in context: inout Undeclared) {}

    // With these, another error in the program, such as a missing `apply`, does not also cause the messages below.
    public static var firstVersion: UInt32 { 0 }
    public func gaveUp(on effect: Undeclared, id: EffectID, reason: String, in context: inout Undeclared) {}

    @available(
        *, unavailable, message: "declare `static let firstVersion: UInt32`, and give no other property that name"
    )
    public static func checkFirstVersion() {}

    @available(
        *, unavailable,
        message:
            "declare `gaveUp(on effect: Effect, id: EffectID, reason: String, in context: inout Context)`, and no other form"
    )
    public static func checkGaveUp() {}
}

@_documentation(visibility: internal)
extension ApplicationForms where StaticFirstVersion == UInt32, InstanceFirstVersion == Undeclared {
    public static func checkFirstVersion() {}
}

@_documentation(visibility: internal)
extension ApplicationForms
where GaveUpEffect == Undeclared, OtherGaveUpEffect == Undeclared, ShortGaveUpEffect == Undeclared {
    public static func checkGaveUp() {}
}

@_documentation(visibility: internal)
extension ReplicatedApplication
where GaveUpEffect == Effect, OtherGaveUpEffect == Undeclared, ShortGaveUpEffect == Undeclared {
    public static func checkGaveUp() {}
}
