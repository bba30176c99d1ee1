/// One hash for each field of a state. Unlike a digest, it can be compared between programs that have different fields.
package struct StateFingerprint: Equatable, Sendable {
    /// The path of an array with one of these suffixes is a field that says whether the order of its elements was hashed.
    package static let orderedSuffix = "(ordered)"
    package static let unorderedSuffix = "(unordered)"

    /// By path, such as `orders[].price`, which stands for the prices of all orders. The state itself has the empty path.
    package var fields: [String: UInt64]
    /// About how many values the state holds.
    package var valueCount: Int

    package init(fields: [String: UInt64], valueCount: Int = 0) {
        self.fields = fields
        self.valueCount = valueCount
    }

    /// The fields in which this result of a replay differs from the `earlier` one.
    ///
    /// - Parameter start: the state before the replay. A new field must still have that value, because it does on members
    ///   whose snapshots cover the entries. That cannot be told for the elements of collections.
    package func differences(from earlier: StateFingerprint, start: StateFingerprint) -> [String] {
        let knewFields = earlier.fields[""] != nil
        let incomparable = orderedArrays(unorderedIn: earlier) + earlier.orderedArrays(unorderedIn: self)
        return fields.filter { path, hash in
            if incomparable.contains(where: { path == $0 || path.hasPrefix($0 + "[]") }) { return false }
            let expected =
                earlier.fields[path] ?? (!knewFields || path.contains("[" as Character) ? nil : start.fields[path])
            return expected != nil && expected != hash
        }.keys.sorted()
    }

    /// The order of an array counts only if its key is the name of its property. So a program that renames the property
    /// has other hashes for the same array.
    private func orderedArrays(unorderedIn other: StateFingerprint) -> [String] {
        fields.keys.filter { $0.hasSuffix(Self.orderedSuffix) }
            .map { String($0.dropLast(Self.orderedSuffix.count)) }
            .filter { other.fields[$0 + Self.unorderedSuffix] != nil }
    }
}
