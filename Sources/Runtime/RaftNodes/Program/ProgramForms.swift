public import ArgumentParser

/// Refuses the mistaken forms of the requirements that both kinds of programs have. See `Undeclared`.
@_documentation(visibility: internal)
public protocol ProgramForms {
    associatedtype StaticCommands = [any ParsableCommand.Type]
    static var commands: StaticCommands { get }
    associatedtype InstanceCommands: Collection = EmptyCollection<any ParsableCommand.Type>
    where InstanceCommands.Element == any ParsableCommand.Type
    var commands: InstanceCommands { get }
    static func checkCommands()

    associatedtype InstanceBootstrapLogging = Undeclared
    mutating func bootstrapLogging() async throws -> InstanceBootstrapLogging
    associatedtype BootstrapLoggingResult = Void
    associatedtype BootstrapLoggingError: Error = Never
    static func bootstrapLogging() throws(BootstrapLoggingError) -> BootstrapLoggingResult
    static func checkBootstrapLogging()
}

@_documentation(visibility: internal)
extension ProgramForms {
    public var commands: EmptyCollection<any ParsableCommand.Type> { EmptyCollection() }
    public func bootstrapLogging() -> Undeclared { Undeclared() }

    @available(
        *, unavailable,
        message:
            "declare `static let commands: [any ParsableCommand.Type]`, and give no other static property that name"
    )
    public static func checkCommands() {}

    @available(*, unavailable, message: "declare `bootstrapLogging` as a `static func` without a result or `throws`")
    public static func checkBootstrapLogging() {}
}

@_documentation(visibility: internal)
extension ProgramForms
where StaticCommands == [any ParsableCommand.Type], InstanceCommands == EmptyCollection<any ParsableCommand.Type> {
    public static func checkCommands() {}
}

@_documentation(visibility: internal)
extension ProgramForms
where InstanceBootstrapLogging == Undeclared, BootstrapLoggingResult == Void, BootstrapLoggingError == Never {
    public static func checkBootstrapLogging() {}
}
