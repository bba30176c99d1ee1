#if Macros
    internal import SwiftCompilerPlugin
    internal import SwiftSyntaxMacros

    @main
    struct Plugin: CompilerPlugin {
        let providingMacros: [any Macro.Type] = [GeneratedCodingMacro.self]
    }
#else
    /// A checkout builds every target, also without the trait that brings swift-syntax.
    @main
    enum Plugin {
        static func main() {}
    }
#endif
