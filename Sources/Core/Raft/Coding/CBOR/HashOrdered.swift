/// Collections whose order differs from process to process. Their elements are written in the order of their bytes.
protocol HashOrdered {
    /// Whether it is written as a list of keys and values in turn.
    static var listsPairs: Bool { get }
    func sortedContent(by encoder: CBOREncoder) throws -> CBORDraft.Content
}

extension Set: HashOrdered where Element: Encodable {
    static var listsPairs: Bool { false }

    func sortedContent(by encoder: CBOREncoder) throws -> CBORDraft.Content {
        if encoder.needsSorter(for: self) {
            var sorter = EntrySorter(.list)
            for element in self { try sorter.add(key: { try encoder.write(element: element, into: &$0) }) }
            return encoder.whole.draft.collection(from: &sorter)
        }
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
        if encoder.needsSorter(for: self) { return try largeContent(by: encoder) }
        if Self.listsPairs {
            var pairs: [(key: CBORDraft.Content, value: CBORDraft.Content?)] = []
            pairs.reserveCapacity(count)
            for (key, value) in self {
                pairs.append((try encoder.element(key), try encoder.element(value, at: encoder.step(toValueOf: key))))
            }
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
            let content = try encoder.element(value, at: .entry(name))
            encoder.whole.draft.set(member, to: content)
        }
        return .dictionary(members)
    }

    private func largeContent(by encoder: CBOREncoder) throws -> CBORDraft.Content {
        let listsPairs = Self.listsPairs
        var sorter = EntrySorter(listsPairs ? .pairs : .map)
        for (key, value) in self {
            let name = listsPairs ? nil : Self.name(of: key)
            try sorter.add {
                if let name { $0.append(utf8: name) } else { try encoder.write(element: key, into: &$0) }
            } value: {
                try encoder.write(
                    element: value, at: name.map { .entry($0) } ?? encoder.step(toValueOf: key), into: &$0)
            }
        }
        return encoder.whole.draft.collection(from: &sorter)
    }

    private static func name(of key: Key) -> String {
        if Key.self == String.self { return exactCast(key) }
        if Key.self == Int.self { return String(exactCast(key, as: Int.self)) }
        return (key as? any CodingKeyRepresentable)?.codingKey.stringValue ?? ""
    }
}
