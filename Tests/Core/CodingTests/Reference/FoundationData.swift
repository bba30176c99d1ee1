/// Recognises Foundation's `Data` by its name.
enum FoundationData {
    static func isData(_ type: Any.Type) -> Bool {
        // The first test rules out nearly all types, and costs less than their name.
        type is any RangeReplaceableCollection.Type
            && ["Foundation.Data", "FoundationEssentials.Data"].contains(_typeName(type))
    }

    /// Returns the bytes of a value that is `Data`; nil for any other.
    static func bytes<Value>(of value: Value) -> [UInt8]? {
        func copy(_ bytes: some Collection<UInt8>) -> [UInt8] { Array(bytes) }
        guard isData(Value.self), let bytes = value as? any Collection<UInt8> else { return nil }
        return copy(bytes)
    }

    /// Returns `Data` with these bytes; nil for any other type.
    static func make<Value>(_ type: Value.Type, from bytes: () throws -> ArraySlice<UInt8>) rethrows -> Value? {
        func make<Bytes: RangeReplaceableCollection>(_: Bytes.Type, _ bytes: ArraySlice<UInt8>) -> Value? {
            (bytes as? ArraySlice<Bytes.Element>).flatMap { Bytes($0) as? Value }
        }
        guard isData(type), let collection = type as? any RangeReplaceableCollection.Type else { return nil }
        return make(collection, try bytes())
    }
}
