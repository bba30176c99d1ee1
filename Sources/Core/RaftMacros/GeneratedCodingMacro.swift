#if Macros
    public import SwiftSyntax
    internal import SwiftSyntaxBuilder
    public import SwiftSyntaxMacros

    /// Implements `@GeneratedCoding`.
    public struct GeneratedCodingMacro: ExtensionMacro {
        /// Returns one extension with both conformances, so that a type's own `init(from:)` or `encode(to:)` is declared twice.
        public static func expansion(
            of _: AttributeSyntax, attachedTo declaration: some DeclGroupSyntax,
            providingExtensionsOf type: some TypeSyntaxProtocol, conformingTo _: [TypeSyntax],
            in _: some MacroExpansionContext
        ) throws -> [ExtensionDeclSyntax] {
            let code: any TypeCode
            if declaration.is(StructDeclSyntax.self) {
                code = try StructCode(TypeBody(declaration))
            } else if declaration.is(EnumDeclSyntax.self) {
                code = try EnumCode(TypeBody(declaration))
            } else {
                throw Refusal("it is for structs and enums")
            }
            return [try ExtensionDeclSyntax("\(raw: code.extension(of: type.trimmedDescription))")]
        }
    }

    /// Why a type cannot have the attribute.
    struct Refusal: Error, CustomStringConvertible {
        let description: String

        init(_ reason: String) {
            description = "\(reason); remove @GeneratedCoding from this type. Types that hold it can keep theirs"
        }
    }
#endif
