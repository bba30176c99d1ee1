public import ArgumentParser

/// Refuses the mistaken forms of the requirements that both kinds of programs have. See `Undeclared`.
@_documentation(visibility: internal)
public protocol ProgramForms {
    associatedtype FormOfStaticCommands = [any ParsableCommand.Type]
    static var commands: FormOfStaticCommands { get }
    associatedtype FormOfInstanceCommands: Collection = EmptyCollection<any ParsableCommand.Type>
    where FormOfInstanceCommands.Element == any ParsableCommand.Type
    var commands: FormOfInstanceCommands { get }
    static func checkCommands()

    associatedtype FormOfInstanceBootstrapLogging = Undeclared
    mutating func bootstrapLogging() async throws -> FormOfInstanceBootstrapLogging
    associatedtype FormOfBootstrapLoggingResult = Void
    associatedtype FormOfBootstrapLoggingError: Error = Never
    static func bootstrapLogging() throws(FormOfBootstrapLoggingError) -> FormOfBootstrapLoggingResult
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
where
    FormOfStaticCommands == [any ParsableCommand.Type],
    FormOfInstanceCommands == EmptyCollection<any ParsableCommand.Type>
{
    public static func checkCommands() {}
}

@_documentation(visibility: internal)
extension ProgramForms
where
    FormOfInstanceBootstrapLogging == Undeclared, FormOfBootstrapLoggingResult == Void,
    FormOfBootstrapLoggingError == Never
{
    public static func checkBootstrapLogging() {}
}
