#if Macros
    internal import SwiftParser
    internal import SwiftSyntax

    /// An enum of coding keys: the type's own, or the one that the compiler would write.
    struct KeyList {
        struct Key {
            /// The name of its case, which is that of a property, a case or an associated value.
            let name: String
            /// As it is stored.
            let text: String
        }

        let name: String
        let keys: [Key]
        private let isDeclared: Bool

        /// - Parameter usual: the names, unless the type declares the enum.
        init(_ name: String, in body: TypeBody, usual: [String]) throws {
            self.name = name
            guard let declared = body.declaration(named: name) else {
                keys = usual.map { Key(name: $0, text: $0) }
                isDeclared = false
                return
            }
            guard let list = declared.as(EnumDeclSyntax.self) else { throw Refusal("\(name) is no enum") }
            keys = try TypeBody(list).cases.flatMap(\.elements).map { element in
                let text = element.rawValue?.value.as(StringLiteralExprSyntax.self)?.representedLiteralValue
                return Key(name: element.name.plainText, text: text ?? element.name.plainText)
            }
            isDeclared = true
            if let stray = keys.first(where: { !usual.contains($0.name) }) {
                throw Refusal("\(name).\(stray.name) is the key of nothing")
            }
            guard Set(keys.map(\.text)).count == keys.count else { throw Refusal("two of the \(name) are equal") }
        }

        var declaration: String? {
            guard !isDeclared else { return nil }
            return "private enum \(name): Swift.CodingKey {\n\(keys.map { "case `\($0.name)`\n" }.joined())}"
        }

        /// The names in the order in which they are stored. It is only a hint: the library checks the order of the real keys.
        var storedOrder: [String] { keys.sorted { $0.text.utf8.lexicographicallyPrecedes($1.text.utf8) }.map(\.name) }

        func key(_ name: String) -> String { "\(self.name).`\(name)`" }
    }
#endif
