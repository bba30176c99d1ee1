/// Lets a type that encodes itself as a dictionary compute its own ``CodedDigest``, and reuse the terms of unchanged entries.
package struct DictionaryDigest {
    private let encoder: DigestEncoder
    /// Terms are equal only at the same depth, because values below a limit are left out.
    package var depth: Int { encoder.depth + 1 }

    /// Nil unless the encoder takes a digest and needs nothing but its value.
    package init?(_ encoder: any Encoder) {
        guard let encoder = encoder as? DigestEncoder, !encoder.walk.keepsParts, encoder.depth < DigestWalk.maximumDepth
        else { return nil }
        self.encoder = encoder
    }

    package func term(key: some Encodable, value: some Encodable) throws -> UInt64 {
        let key = try encoder.walk.part(of: key, depth: depth)
        return StableHash.mix(key.digest, try encoder.walk.part(of: value, depth: depth).digest)
    }

    /// Counts other work, in units of ``CodedDigest/cost``.
    package func spend(_ amount: Int) throws { try encoder.walk.spend(amount) }

    /// - Parameter sum: Of the terms of all entries.
    package func finish(sum: UInt64) { encoder.sum = sum }
}
