/// The large collections of a state that has just been encoded, by their places in it.
///
/// A snapshot is verified by decoding it, and a second copy of such collections would take most of the time and memory. So each of
/// their elements is decoded and forgotten. The type around one then gets the original, and can still check it.
final class LargeCollections {
    private struct Place: Hashable {
        /// The time to find a place grows with its depth, and each level of a tree may be large.
        private static let maximumDepth = 32

        let type: ObjectIdentifier
        let path: [String]

        /// - Parameter steps: From the value outwards.
        init?(_ type: Any.Type, _ steps: some Sequence<CodingStep>) {
            let steps = Array(steps.prefix(Self.maximumDepth + 1))
            guard steps.count <= Self.maximumDepth else { return nil }
            self.type = ObjectIdentifier(type)
            path = steps.compactMap(\.name)
        }
    }

    /// The number of values from which a collection is large.
    static var minimumCount: Int { 1024 }
    /// The encoder keeps no smaller collection. Verifying makes a copy of it.
    static var minimumBytes: Int { 8 << 10 }

    /// Nil for a place that several have, as the elements of a set do while they are encoded.
    private var collections: [Place: Any?] = [:]

    var isEmpty: Bool { collections.isEmpty }

    func add<Value>(_ value: Value, at steps: some Sequence<CodingStep>) {
        guard Value.self is any LargeCollection.Type, let place = Place(Value.self, steps) else { return }
        collections.updateValue(collections[place] == nil ? value : nil, forKey: place)
    }

    func collection<Value>(of type: Value.Type, at steps: some Sequence<CodingStep>) -> Value? {
        guard let place = Place(type, steps), case let value?? = collections[place] else { return nil }
        return value as? Value
    }
}
