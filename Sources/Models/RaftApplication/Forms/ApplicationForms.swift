public import Raft

/// Refuses the mistaken forms of the requirements of ``ReplicatedApplication``. See `Undeclared`.
@_documentation(visibility: internal)
public protocol ApplicationForms: AgendaForms {
    associatedtype FormOfStaticFirstVersion = UInt32
    static var firstVersion: FormOfStaticFirstVersion { get }
    associatedtype FormOfInstanceFirstVersion = Undeclared
    var firstVersion: FormOfInstanceFirstVersion { get }
    static func checkFirstVersion()

    associatedtype FormOfStaticMaximumEventBytes = Int
    static var maximumEventBytes: FormOfStaticMaximumEventBytes { get }
    associatedtype FormOfInstanceMaximumEventBytes = Undeclared
    var maximumEventBytes: FormOfInstanceMaximumEventBytes { get }
    static func checkMaximumEventBytes()

    associatedtype FormOfGaveUpEffect = Undeclared
    associatedtype FormOfGaveUpContext = Undeclared
    mutating func gaveUp(
        on effect: FormOfGaveUpEffect, id: EffectID, reason: String, in context: inout FormOfGaveUpContext) throws
    /// The form of an actor.
    associatedtype FormOfOtherGaveUpEffect = Undeclared
    associatedtype FormOfOtherGaveUpContext = Undeclared
    mutating func gaveUp(on effect: FormOfOtherGaveUpEffect, reason: String, in context: inout FormOfOtherGaveUpContext)
        throws
    static func checkGaveUp()
}

@_documentation(visibility: internal)
extension ApplicationForms {
    public var firstVersion: Undeclared { Undeclared() }
    public var maximumEventBytes: Undeclared { Undeclared() }
    public func gaveUp(on effect: Undeclared, reason: String, in context: inout Undeclared) {}

    // With these, another error in the program, such as a missing `apply`, does not also cause the messages below.
    public static var firstVersion: UInt32 { 0 }
    public static var maximumEventBytes: Int { 0 }
    public func gaveUp(on effect: Undeclared, id: EffectID, reason: String, in context: inout Undeclared) {}

    @available(
        *, unavailable, message: "declare `static let firstVersion: UInt32`, and give no other property that name"
    )
    public static func checkFirstVersion() {}

    @available(
        *, unavailable, message: "declare `static let maximumEventBytes: Int`, and give no other property that name"
    )
    public static func checkMaximumEventBytes() {}

    @available(
        *, unavailable,
        message:
            "declare `gaveUp(on effect: Effect, id: EffectID, reason: String, in context: inout Context)`, and no other form"
    )
    public static func checkGaveUp() {}
}

@_documentation(visibility: internal)
extension ApplicationForms where FormOfStaticFirstVersion == UInt32, FormOfInstanceFirstVersion == Undeclared {
    public static func checkFirstVersion() {}
}

@_documentation(visibility: internal)
extension ApplicationForms where FormOfStaticMaximumEventBytes == Int, FormOfInstanceMaximumEventBytes == Undeclared {
    public static func checkMaximumEventBytes() {}
}

@_documentation(visibility: internal)
extension ApplicationForms
where FormOfGaveUpEffect == Undeclared, FormOfOtherGaveUpEffect == Undeclared, FormOfShortGaveUpEffect == Undeclared {
    public static func checkGaveUp() {}
}

@_documentation(visibility: internal)
extension ReplicatedApplication
where FormOfGaveUpEffect == Effect, FormOfOtherGaveUpEffect == Undeclared, FormOfShortGaveUpEffect == Undeclared {
    public static func checkGaveUp() {}
}
