/// A case of an enum without associated values, such as `CodingKeys`.
struct EnumCase: Equatable {
    /// Its name in Swift.
    let name: String
    /// Its key or raw value.
    let stored: String

    /// Nil if the keys are no such enum.
    static func all<Key: CodingKey>(ofKeys _: Key.Type) -> [EnumCase]? { all(of: Key.self) { $0.stringValue } }

    /// Nil unless the type is such an enum.
    static func all<Value: RawRepresentable>(ofRawValues _: Value.Type) -> [EnumCase]? {
        all(of: Value.self) { "\($0.rawValue)" }
    }

    /// Nil unless the type is such an enum, and each case is written as one text or number.
    static func all<Value: Encodable>(encodedBy _: Value.Type, _ probe: DecoderProbe) -> [EnumCase]? {
        func stored(_ value: Value) -> String? {
            guard let bytes = try? CodedValue.message(value) else { return nil }
            return (try? CodedValue.message(String.self, from: bytes, isStrict: true))
                ?? CodedValue.json(of: bytes[...])
        }
        guard let values = values(of: Value.self),
            let texts = probe.answer("cases", of: Value.self, { values.compactMap(stored) }),
            texts.count == values.count
        else { return nil }
        return zip(TypeField.all(of: Value.self), texts).map { EnumCase(name: $0.name, stored: $1) }
    }

    private static func all<Value>(of _: Value.Type, stored: (Value) -> String) -> [EnumCase]? {
        guard let values = values(of: Value.self) else { return nil }
        return zip(TypeField.all(of: Value.self), values).map { EnumCase(name: $0.name, stored: stored($1)) }
    }

    /// Nil unless the type is such an enum.
    static func values<Value>(of _: Value.Type) -> [Value]? {
        guard TypeField.Kind(of: Value.self) == .enumeration else { return nil }
        let cases = TypeField.all(of: Value.self)
        let tagSize = cases.count <= 1 ? 0 : cases.count <= 256 ? 1 : 2
        guard cases.allSatisfy({ $0.type == Void.self && !$0.name.isEmpty }), MemoryLayout<Value>.size == tagSize else {
            return nil
        }
        // Unsafe: few enums are `CaseIterable`, so the values are made from their bytes. Such an enum holds nothing but the
        // position of its case.
        return cases.indices.map { position in withUnsafeBytes(of: position.littleEndian) { $0.load(as: Value.self) } }
    }
}
