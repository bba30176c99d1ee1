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
        guard TypeField.Kind(of: Value.self) == .enumeration else { return nil }
        let cases = TypeField.all(of: Value.self)
        let tagSize = cases.count <= 1 ? 0 : cases.count <= 256 ? 1 : 2
        guard cases.allSatisfy({ $0.type == Void.self && !$0.name.isEmpty }), MemoryLayout<Value>.size == tagSize else {
            return nil
        }
        // Unsafe: few enums are `CaseIterable`, so the values are made from their bytes. Such an enum holds nothing but the
        // position of its case.
        return cases.enumerated().map { position, field in
            let value = withUnsafeBytes(of: position.littleEndian) { $0.load(as: Value.self) }
            return EnumCase(name: field.name, stored: stored(value))
        }
    }
}
