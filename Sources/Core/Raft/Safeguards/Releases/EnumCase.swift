/// A case of an enum without associated values, such as `CodingKeys`.
struct EnumCase: Equatable {
    /// Its name in Swift.
    let name: String
    /// Its key or raw value.
    let stored: String

    /// Nil if the keys are no such enum.
    static func all<Key: CodingKey>(ofKeys _: Key.Type) -> [EnumCase]? { all(of: Key.self) { $0.stringValue } }

    /// Nil unless the type is such an enum, and is decoded from its raw value.
    static func all<Value: RawRepresentable>(ofRawValues _: Value.Type, _ probe: DecoderProbe) -> [EnumCase]? {
        guard probe.firstRequest(of: Value.self) == .value(Value.RawValue.self) else { return nil }
        return all(of: Value.self) { "\($0.rawValue)" }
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
