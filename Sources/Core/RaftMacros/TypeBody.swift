#if Macros
    internal import SwiftSyntax

    /// The members of a struct or an enum.
    struct TypeBody {
        let members: [DeclSyntax]

        init(_ type: some DeclGroupSyntax) throws {
            members = type.memberBlock.members.map(\.decl)
            for block in members.compactMap({ $0.as(IfConfigDeclSyntax.self) }) where Self.mayAffectCoding(block) {
                throw Refusal("a macro cannot tell which fields or keys an #if selects")
            }
            if members.contains(where: { $0.is(MacroExpansionDeclSyntax.self) }) {
                throw Refusal("a macro cannot see the members that another one writes")
            }
        }

        private static func mayAffectCoding(_ block: IfConfigDeclSyntax) -> Bool {
            block.clauses.contains { clause in
                guard case .decls(let members) = clause.elements else { return false }
                return members.map(\.decl).contains { member in
                    if let inner = member.as(IfConfigDeclSyntax.self) { return mayAffectCoding(inner) }
                    if let variable = member.as(VariableDeclSyntax.self) { return !variable.storedBindings.isEmpty }
                    return !member.is(FunctionDeclSyntax.self) && !member.is(InitializerDeclSyntax.self)
                }
            }
        }

        var variables: [VariableDeclSyntax] { members.compactMap { $0.as(VariableDeclSyntax.self) } }
        var cases: [EnumCaseDeclSyntax] { members.compactMap { $0.as(EnumCaseDeclSyntax.self) } }

        func declaration(named name: String) -> DeclSyntax? {
            members.first { $0.asProtocol((any NamedDeclSyntax).self)?.name.plainText == name }
        }
    }

    extension VariableDeclSyntax {
        /// Those that a synthesized conformance codes.
        var storedBindings: [PatternBindingSyntax] {
            guard !modifiers.contains(where: { ["static", "lazy"].contains($0.name.text) }) else { return [] }
            return bindings.filter { binding in
                guard let accessors = binding.accessorBlock?.accessors else { return true }
                guard case .accessors(let list) = accessors else { return false }
                return list.allSatisfy { ["willSet", "didSet"].contains($0.accessorSpecifier.text) }
            }
        }
    }

    extension TokenSyntax {
        /// Without backticks.
        var plainText: String { text.filter { $0 != "`" } }
    }
#endif
