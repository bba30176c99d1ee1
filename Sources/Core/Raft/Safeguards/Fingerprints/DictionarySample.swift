/// Lets a type that encodes itself as a dictionary add the same fingerprint without making it: only the sampled values are needed.
///
/// Each key must encode itself as a single text of at most 1024 bytes.
package struct DictionarySample {
    private let elements: FingerprintEncoder
    private let stride: Int
    /// False if the dictionary is so large that only its size counts.
    package let needsEntries: Bool

    /// Nil unless the encoder makes a fingerprint.
    package init?(_ encoder: any Encoder, count: Int) throws {
        guard let encoder = encoder as? FingerprintEncoder else { return nil }
        try encoder.owner.step(weight: encoder.weight)
        (elements, stride) = encoder.elements(count: count)
        needsEntries = try encoder.samplesKeys(count: count)
        guard needsEntries else { return }
        // As much of the limits as the encoder would use for the keys.
        _ = encoder.owner.child(Fingerprinter.scratch, of: encoder.field)
        for _ in 0..<3 * count { try encoder.owner.step(weight: 0) }
    }

    /// The place of an entry for ``add(key:value:at:)``; nil if it is not sampled.
    package func place(ofKey text: UnsafeBufferPointer<UInt8>) -> UInt64? {
        let place = Fingerprinter.mix(0, Fingerprinter.mix(StableHash.fnv(text), UInt64(text.count)))
        return (place &+ 1) % UInt64(stride) == 0 ? place : nil
    }

    package func add(key: some Encodable, value: some Encodable, at place: UInt64) throws {
        try elements.at(place).add(key: key, value: value)
    }
}
