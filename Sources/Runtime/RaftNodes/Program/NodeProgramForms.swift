/// Refuses the mistaken forms of the requirements of ``NodeProgram``. See `Undeclared`.
@_documentation(visibility: internal)
public protocol NodeProgramForms: StateMachine, ProgramForms {
    associatedtype InstanceConfigure = Undeclared
    mutating func configure(options: inout NodeOptions<Self>, node: inout Configuration) async throws
        -> InstanceConfigure
    associatedtype ConfigureResult = Void
    associatedtype ConfigureError: Error = Never
    static func configure(options: inout NodeOptions<Self>, node: inout Configuration) throws(ConfigureError)
        -> ConfigureResult
    static func checkConfigure()

    associatedtype InstanceRun = Undeclared
    mutating func run(on node: RaftNode<Self>) async throws -> InstanceRun
    associatedtype RunResult = Void
    static func run(on node: RaftNode<Self>) async throws -> RunResult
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
extension NodeProgramForms where InstanceConfigure == Undeclared, ConfigureResult == Void, ConfigureError == Never {
    public static func checkConfigure() {}
}

@_documentation(visibility: internal)
extension NodeProgramForms where InstanceRun == Undeclared, RunResult == Void {
    public static func checkRun() {}
}
