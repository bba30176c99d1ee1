extension CodedValue {
    /// Returns a digest that equal values share in every process, whatever their bytes are.
    ///
    /// It depends neither on the order of sets and dictionaries, nor on the form of `Data`, nor on properties that are nil.
    /// So it also stays the same when a later release adds an optional property. A value that cannot be encoded has 0.
    ///
    /// Invariant: it is stored, so every release of the library computes the same digest.
    package static func digest(of value: some Encodable) -> UInt64 { (try? CodedDigest(of: value).value) ?? 0 }
}
