/// Refuses the mistaken forms of the requirements of ``StateMachine``. See `Undeclared`.
///
/// A slip in `sessions` or `lastApplied` is refused by their own rules, and one in `execution` only costs time.
@_documentation(visibility: internal)
public protocol StateMachineForms {
    associatedtype FormOfInstanceStateDigest = UInt64?
    var stateDigest: FormOfInstanceStateDigest { get }
    static func checkStateDigest()

    associatedtype FormOfInstanceMakesSnapshots = Undeclared
    var makesSnapshots: FormOfInstanceMakesSnapshots { get }
    static func checkMakesSnapshots()
}

@_documentation(visibility: internal)
extension StateMachineForms {
    public var makesSnapshots: Undeclared { Undeclared() }

    @available(*, unavailable, message: "declare `var stateDigest: UInt64?`, with that type")
    public static func checkStateDigest() {}

    @available(*, unavailable, message: "declare `static let makesSnapshots`, and give no other property that name")
    public static func checkMakesSnapshots() {}
}

@_documentation(visibility: internal)
extension StateMachineForms where FormOfInstanceStateDigest == UInt64? {
    public static func checkStateDigest() {}
}

@_documentation(visibility: internal)
extension StateMachineForms where FormOfInstanceMakesSnapshots == Undeclared {
    public static func checkMakesSnapshots() {}
}
