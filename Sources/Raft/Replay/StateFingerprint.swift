/// One hash for each field of a state. Unlike a digest, it can be compared between programs that have different fields.
package struct StateFingerprint: Equatable, Sendable {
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
        return fields.filter { path, hash in
            let expected =
                earlier.fields[path] ?? (!knewFields || path.contains("[" as Character) ? nil : start.fields[path])
            return expected != nil && expected != hash
        }.keys.sorted()
    }
}
