/// Refuses the mistaken forms of the requirements of ``NodeProgram``. See `Undeclared`.
@_documentation(visibility: internal)
public protocol NodeProgramForms: StateMachine, ProgramForms {
    associatedtype FormOfInstanceConfigure = Undeclared
    mutating func configure(options: inout NodeOptions<Self>, node: inout Configuration) async throws
        -> FormOfInstanceConfigure
    associatedtype FormOfConfigureResult = Void
    associatedtype FormOfConfigureError: Error = Never
    static func configure(options: inout NodeOptions<Self>, node: inout Configuration) throws(FormOfConfigureError)
        -> FormOfConfigureResult
    static func checkConfigure()

    associatedtype FormOfInstanceRun = Undeclared
    mutating func run(on node: RaftNode<Self>) async throws -> FormOfInstanceRun
    associatedtype FormOfRunResult = Void
    static func run(on node: RaftNode<Self>) async throws -> FormOfRunResult
    static func checkRun()
}

@_documentation(visibility: internal)
extension NodeProgramForms {
    public func configure(options: inout NodeOptions<Self>, node: inout Configuration) -> Undeclared { Undeclared() }
    public func run(on node: RaftNode<Self>) -> Undeclared { Undeclared() }

    @available(*, unavailable, message: "declare `configure` as a `static func` without a result or `throws`")
    public static func checkConfigure() {}

    @available(*, unavailable, message: "declare `run` as a `static func` without a result")
    public static func checkRun() {}
}

@_documentation(visibility: internal)
extension NodeProgramForms
where FormOfInstanceConfigure == Undeclared, FormOfConfigureResult == Void, FormOfConfigureError == Never {
    public static func checkConfigure() {}
}

@_documentation(visibility: internal)
extension NodeProgramForms where FormOfInstanceRun == Undeclared, FormOfRunResult == Void {
    public static func checkRun() {}
}
