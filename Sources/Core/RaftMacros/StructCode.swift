#if Macros
    internal import SwiftSyntax

    /// The coding of a struct: a map of its properties.
    struct StructCode: TypeCode {
        private let keys: KeyList
        private var properties: [String: Field] = [:]
        /// A `let` with an initial value is written, but never read.
        private var constants: Set<String> = []

        init(_ body: TypeBody) throws {
            var names: [String] = []
            var wrapped: Set<String> = []
            for variable in body.variables {
                for binding in variable.storedBindings {
                    guard let name = binding.pattern.as(IdentifierPatternSyntax.self)?.identifier.plainText else {
                        throw Refusal("a pattern declares several properties")
                    }
                    names.append(name)
                    properties[name] = Field(
                        name, type: binding.typeAnnotation?.type, initialValue: binding.initializer?.value,
                        getter: "value.`\(name)`")
                    if variable.bindingSpecifier.text == "let", binding.initializer != nil { constants.insert(name) }
                    if !variable.attributes.isEmpty { wrapped.insert(name) }
                }
            }
            keys = try KeyList("CodingKeys", in: body, usual: names)
            if let key = keys.keys.first(where: { wrapped.contains($0.name) }) {
                throw Refusal("the attribute of \(key.name) may be a property wrapper, which decides how it is coded")
            }
        }

        var keyLists: [KeyList] { [keys] }
        var fields: [Field] { keys.keys.compactMap { properties[$0.name] } }
        private var storedFields: [Field] { keys.storedOrder.compactMap { properties[$0] } }

        private static func assignment(of field: Field, after declaration: String) -> String {
            "do {\n\(declaration)\nself.`\(field.name)` = field\n}"
        }

        var decoding: [String] {
            guard !fields.isEmpty else { return [] }
            let variables = fields.filter { !constants.contains($0.name) }
            return ["let \(variables.isEmpty ? "_" : "container") = try decoder.container(keyedBy: CodingKeys.self)"]
                + variables.map { Self.assignment(of: $0, after: $0.decoding("field", from: "container", keys)) }
        }

        var encoding: [String] {
            ["\(fields.isEmpty ? "_" : "var container") = encoder.container(keyedBy: CodingKeys.self)"]
                + fields.map { $0.encoding("self.`\($0.name)`", into: "container", keys) }
        }

        var reading: [String] {
            storedFields.map { field in
                constants.contains(field.name)
                    ? "fields.skip(\(keys.key(field.name)).stringValue)"
                    : Self.assignment(of: field, after: field.reading("field", keys))
            }
        }

        var writing: [String] { storedFields.map { $0.writing("self.`\($0.name)`", keys) } }
    }
#endif
