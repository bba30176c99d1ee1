#if Macros
    internal import SwiftSyntax

    /// The coding of an enum, by SE-0295: a map with the name of the case, and in it a map of the associated values.
    struct EnumCode: TypeCode {
        private struct Case {
            let name: String
            let keys: KeyList
            /// In the order of the declaration.
            let values: [(label: String?, field: Field)]

            init(_ element: EnumCaseElementSyntax, in body: TypeBody) throws {
                let name = element.name.plainText
                let parameters = element.parameterClause?.parameters ?? []
                self.name = name
                values = parameters.enumerated().map { position, parameter in
                    let label = parameter.firstName.flatMap { $0.text == "_" ? nil : $0.plainText }
                    let pattern = (0..<parameters.count).map { $0 == position ? "let field" : "_" }.joined(
                        separator: ", ")
                    let getter = "guard case .`\(name)`(\(pattern)) = value else { Swift.fatalError() }; return field"
                    return (label, Field(label ?? "_\(position)", type: parameter.type, getter: getter))
                }
                // The compiler changes only an ASCII letter.
                let initial = name.prefix(1).map { $0.isASCII ? $0.uppercased() : String($0) }.joined()
                keys = try KeyList("\(initial)\(name.dropFirst())CodingKeys", in: body, usual: values.map(\.field.name))
                guard keys.keys.count == values.count else { throw Refusal("\(keys.name) leaves out a value") }
            }

            /// Each field with the variable that holds it.
            func fields(in order: [String]) -> [(field: Field, variable: String)] {
                order.flatMap { name in
                    values.indices.filter { values[$0].field.name == name }.map { (values[$0].field, "value\($0)") }
                }
            }

            var declaredFields: [(field: Field, variable: String)] { fields(in: values.map(\.field.name)) }

            var pattern: String { "case .`\(name)`\(list(values.indices.map { "let value\($0)" })):" }

            var assignment: String {
                let arguments = values.indices.map { "\(values[$0].label.map { "\($0): " } ?? "")value\($0)" }
                return "self = .`\(name)`\(list(arguments))"
            }

            private func list(_ items: [String]) -> String { items.isEmpty ? "" : "(\(items.joined(separator: ", ")))" }
        }

        private let keys: KeyList
        private let cases: [Case]

        init(_ body: TypeBody) throws {
            guard body.cases.allSatisfy(\.attributes.isEmpty) else { throw Refusal("a case has an attribute") }
            cases = try body.cases.flatMap(\.elements).map { try Case($0, in: body) }
            keys = try KeyList("CodingKeys", in: body, usual: cases.map(\.name))
            guard !cases.isEmpty else { throw Refusal("it has no case") }
            guard keys.keys.count == cases.count else { throw Refusal("CodingKeys leaves out a case") }
        }

        var keyLists: [KeyList] { [keys] + cases.map(\.keys) }
        var fields: [Field] { cases.flatMap { $0.values.map(\.field) } }

        private func nestedContainer(of each: Case, _ declaration: String, _ source: String) -> String {
            let target = each.values.isEmpty ? "_" : declaration
            return
                "\(target) = \(source).nestedContainer(keyedBy: \(each.keys.name).self, forKey: \(keys.key(each.name)))"
        }

        var decoding: [String] {
            let start = """
                let container = try decoder.container(keyedBy: CodingKeys.self)
                let keys = container.allKeys
                guard keys.count == 1 else {
                throw Swift.DecodingError.typeMismatch(Self.self, Swift.DecodingError.Context(\
                codingPath: container.codingPath, debugDescription: "Invalid number of keys found, expected one."))
                }
                switch keys[0] {
                """
            return [start]
                + cases.flatMap { each in
                    ["case .`\(each.name)`:", nestedContainer(of: each, "let nested", "try container")]
                        + each.declaredFields.map { $0.decoding($1, from: "nested", each.keys) }
                        + [each.assignment]
                } + ["}"]
        }

        var encoding: [String] {
            ["var container = encoder.container(keyedBy: CodingKeys.self)", "switch self {"]
                + cases.flatMap { each in
                    [each.pattern, nestedContainer(of: each, "var nested", "container")]
                        + each.declaredFields.map { $0.encoding($1, into: "nested", each.keys) }
                } + ["}"]
        }

        var reading: [String] {
            cases.flatMap { each in
                ["if try fields.isCase(\(keys.key(each.name)).stringValue) {"]
                    + each.fields(in: each.keys.storedOrder).map { $0.reading($1, each.keys) }
                    + [each.assignment, "return", "}"]
            } + ["throw fields.mismatch"]
        }

        var writing: [String] {
            ["switch self {"]
                + cases.flatMap { each in
                    [each.pattern, "try fields.beginCase(\(keys.key(each.name)).stringValue)"]
                        + each.fields(in: each.keys.storedOrder).map { $0.writing($1, each.keys) }
                } + ["}"]
        }
    }
#endif
