/// Collections whose order differs from process to process. Their elements are written in the order of their bytes.
protocol HashOrdered {
    /// Whether it is written as a list of keys and values in turn.
    static var listsPairs: Bool { get }
    func sortedContent(by encoder: CBOREncoder) throws -> CBORDraft.Content
}

extension Set: HashOrdered where Element: Encodable {
    static var listsPairs: Bool { false }

    func sortedContent(by encoder: CBOREncoder) throws -> CBORDraft.Content {
        var elements: [(key: CBORDraft.Content, value: CBORDraft.Content?)] = []
        elements.reserveCapacity(count)
        for element in self { elements.append((try encoder.element(element), nil)) }
        return encoder.whole.draft.sortedList(elements)
    }
}

extension Dictionary: HashOrdered where Key: Encodable, Value: Encodable {
    static var listsPairs: Bool { !(Key.self is any CodingKeyRepresentable.Type) }

    /// As the standard library encodes it: a map for keys such as `String` and `Int`, else keys and values in turn.
    func sortedContent(by encoder: CBOREncoder) throws -> CBORDraft.Content {
        if Self.listsPairs {
            var pairs: [(key: CBORDraft.Content, value: CBORDraft.Content?)] = []
            pairs.reserveCapacity(count)
            for (key, value) in self { pairs.append((try encoder.element(key), try encoder.element(value))) }
            if let hash = encoder.whole.pairs {
                for case (let key, let value?) in pairs {
                    let key = encoder.whole.draft.finalBytes(of: key)
                    hash.add(key: key, value: encoder.whole.draft.finalBytes(of: value))
                }
            }
            return encoder.whole.draft.sortedList(pairs)
        }
        var members = CBORDraft.Members()
        for (key, value) in self {
            let name = Self.name(of: key)
            let member = encoder.whole.draft.add(to: &members, key: name)
            let content = try encoder.element(value)
            encoder.whole.draft.set(member, to: content)
        }
        return .dictionary(members)
    }

    private static func name(of key: Key) -> String {
        if Key.self == String.self { return exactCast(key) }
        if Key.self == Int.self { return String(exactCast(key, as: Int.self)) }
        return (key as? any CodingKeyRepresentable)?.codingKey.stringValue ?? ""
    }
}
