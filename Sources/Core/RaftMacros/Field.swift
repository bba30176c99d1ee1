#if Macros
    internal import SwiftSyntax

    /// A stored property or an associated value, and the calls that code it.
    struct Field {
        private static let scalars: Set<String> = [
            "Bool", "String", "Double", "Float", "Int", "Int8", "Int16", "Int32", "Int64", "Int128", "UInt", "UInt8",
            "UInt16", "UInt32", "UInt64", "UInt128",
        ]

        let name: String
        /// Set if the source shows that it is a scalar, or an optional one.
        private let scalar: (name: String, isOptional: Bool)?
        private let getter: String

        /// - Parameter getter: the body of a closure that returns the field of a `value`.
        init(_ name: String, type: TypeSyntax?, initialValue: ExprSyntax? = nil, getter: String) {
            self.name = name
            self.getter = getter
            let wrapped = type?.as(OptionalTypeSyntax.self)?.wrappedType
            let text = (wrapped ?? type)?.trimmedDescription ?? initialValue?.literalType ?? ""
            scalar = Self.scalars.contains(text) ? (text, wrapped != nil) : nil
        }

        /// Declares a constant with its type. That is not spelled out, because it may be inferred, and an extension lacks the
        /// names that the types around its own one declare.
        private func typeConstant(_ name: String) -> String {
            "let \(name) = Raft.typeOfField { (value: Self) in \(getter) }"
        }

        /// Declares the constant `variable` with the decoded value.
        func decoding(_ variable: String, from container: String, _ keys: KeyList) -> String {
            func call(_ type: String, isOptional: Bool) -> String {
                "try \(container).decode\(isOptional ? "IfPresent" : "")(\(type), forKey: \(keys.key(name)))"
            }
            if let scalar { return "let \(variable) = \(call("\(scalar.name).self", isOptional: scalar.isOptional))" }
            return """
                \(typeConstant("\(variable)Type"))
                let \(variable) = try Raft.decodeField(\(variable)Type, \(choice(of: call)))
                """
        }

        func encoding(_ value: String, into container: String, _ keys: KeyList) -> String {
            func call(_ value: String, isOptional: Bool) -> String {
                "try \(container).encode\(isOptional ? "IfPresent" : "")(\(value), forKey: \(keys.key(name)))"
            }
            if let scalar { return call(value, isOptional: scalar.isOptional) }
            return """
                do {
                \(typeConstant("fieldType"))
                try Raft.encodeField(fieldType, \(value), \(choice(of: call)))
                }
                """
        }

        private func choice(of call: (String, _ isOptional: Bool) -> String) -> String {
            "required: { \(call("$0", false)) }, optional: { \(call("$0", true)) }"
        }

        /// Declares the constant `variable` with the value that is read.
        func reading(_ variable: String, _ keys: KeyList) -> String {
            """
            \(typeConstant("\(variable)Type"))
            let \(variable) = try fields.read(\(variable)Type, \(keys.key(name)).stringValue)
            """
        }

        func writing(_ value: String, _ keys: KeyList) -> String {
            "try fields.write(\(value), \(keys.key(name)).stringValue)"
        }

        /// See `ScalarProbe`. The source does not show every scalar, so each field has these calls.
        var scalarProbe: String {
            """
            do {
            \(typeConstant("fieldType"))
            let field = probe.value(of: fieldType)
            _ = try? probe.encoding.encode(field, forKey: .field)
            _ = try? probe.encoding.encodeIfPresent(Swift.Optional.some(field), forKey: .field)
            _ = try? probe.decoding.decode(Swift.type(of: field), forKey: .field)
            _ = try? probe.decoding.decodeIfPresent(Swift.type(of: field), forKey: .field)
            probe.checkCalls(for: field)
            }
            """
        }

        /// See `CodingProbe`.
        var probe: String? {
            guard scalar == nil else { return nil }
            return """
                do {
                \(typeConstant("fieldType"))
                let field = probe.value(of: fieldType)
                let encoded = try probe.encoding.encode(field, forKey: probe.key)
                let encodedIfPresent = try probe.encoding.encodeIfPresent(Swift.Optional.some(field), forKey: probe.key)
                let decoded = try probe.decoding.decode(Swift.type(of: field), forKey: probe.key)
                let decodedIfPresent = try probe.decoding.decodeIfPresent(Swift.type(of: field), forKey: probe.key)
                var results = (encoded, encodedIfPresent, decoded, decodedIfPresent)
                probe.checkField(&results)
                }
                """
        }
    }

    extension ExprSyntax {
        fileprivate var literalType: String? {
            switch kind {
            case .integerLiteralExpr: "Int"
            case .floatLiteralExpr: "Double"
            case .stringLiteralExpr: "String"
            case .booleanLiteralExpr: "Bool"
            default: nil
            }
        }
    }
#endif
