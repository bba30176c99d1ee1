/// Refuses the mistaken forms of the requirements of ``ActorProgram``. See `Undeclared`.
@_documentation(visibility: internal)
public protocol ActorProgramForms: ActorService, ProgramForms {
    associatedtype InstanceConfigure = Undeclared
    mutating func configure(host: inout HostOptions, groups: inout Configuration) async throws -> InstanceConfigure
    associatedtype ConfigureResult = Void
    associatedtype ConfigureError: Error = Never
    static func configure(host: inout HostOptions, groups: inout Configuration) throws(ConfigureError)
        -> ConfigureResult
    static func checkConfigure()

    associatedtype InstanceRun = Undeclared
    mutating func run(on host: ActorHost<Self>) async throws -> InstanceRun
    associatedtype RunResult = Void
    static func run(on host: ActorHost<Self>) async throws -> RunResult
    static func checkRun()
}

@_documentation(visibility: internal)
extension ActorProgramForms {
    public func configure(host: inout HostOptions, groups: inout Configuration) -> Undeclared { Undeclared() }
    public func run(on host: ActorHost<Self>) -> Undeclared { Undeclared() }

    @available(*, unavailable, message: "declare `configure` as a `static func` without a result or `throws`")
    public static func checkConfigure() {}

    @available(*, unavailable, message: "declare `run` as a `static func` without a result")
    public static func checkRun() {}
}

@_documentation(visibility: internal)
extension ActorProgramForms where InstanceConfigure == Undeclared, ConfigureResult == Void, ConfigureError == Never {
    public static func checkConfigure() {}
}

@_documentation(visibility: internal)
extension ActorProgramForms where InstanceRun == Undeclared, RunResult == Void {
    public static func checkRun() {}
}
