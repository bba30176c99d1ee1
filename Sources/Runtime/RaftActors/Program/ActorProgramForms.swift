/// Refuses the mistaken forms of the requirements of ``ActorProgram``. See `Undeclared`.
@_documentation(visibility: internal)
public protocol ActorProgramForms: ActorService, ProgramForms {
    associatedtype FormOfInstanceConfigure = Undeclared
    mutating func configure(host: inout HostOptions, groups: inout Configuration) async throws
        -> FormOfInstanceConfigure
    associatedtype FormOfConfigureResult = Void
    associatedtype FormOfConfigureError: Error = Never
    static func configure(host: inout HostOptions, groups: inout Configuration) throws(FormOfConfigureError)
        -> FormOfConfigureResult
    static func checkConfigure()

    associatedtype FormOfInstanceRun = Undeclared
    mutating func run(on host: ActorHost<Self>) async throws -> FormOfInstanceRun
    associatedtype FormOfRunResult = Void
    static func run(on host: ActorHost<Self>) async throws -> FormOfRunResult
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
extension ActorProgramForms
where FormOfInstanceConfigure == Undeclared, FormOfConfigureResult == Void, FormOfConfigureError == Never {
    public static func checkConfigure() {}
}

@_documentation(visibility: internal)
extension ActorProgramForms where FormOfInstanceRun == Undeclared, FormOfRunResult == Void {
    public static func checkRun() {}
}
