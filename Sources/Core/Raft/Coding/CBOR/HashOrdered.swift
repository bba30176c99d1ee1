/// Collections whose order differs from process to process. Their elements are written in the order of their bytes.
protocol HashOrdered {
    func sortedContent(by encoder: CBOREncoder) throws -> CBORDraft.Content
}

extension Set: HashOrdered where Element: Encodable {
    func sortedContent(by encoder: CBOREncoder) throws -> CBORDraft.Content {
        var elements: [(key: CBORDraft.Content, value: CBORDraft.Content?)] = []
        elements.reserveCapacity(count)
        for element in self { elements.append((try encoder.element(element), nil)) }
        return encoder.whole.draft.sortedList(elements)
    }
}

extension Dictionary: HashOrdered where Key: Encodable, Value: Encodable {
    /// As the standard library encodes it: a map for keys such as `String` and `Int`, else keys and values in turn.
    func sortedContent(by encoder: CBOREncoder) throws -> CBORDraft.Content {
        guard Key.self is any CodingKeyRepresentable.Type else {
            var pairs: [(key: CBORDraft.Content, value: CBORDraft.Content?)] = []
            pairs.reserveCapacity(count)
            for (key, value) in self { pairs.append((try encoder.element(key), try encoder.element(value))) }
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
