/// Hashes which key has which value in the dictionaries of a reply that are encoded as lists, such as `[UUID: String]`.
///
/// Their bytes look like any list, whose order a ``ReplyHash`` ignores. So only the encoder knows the pairs. Seals store the
/// result, so it must never change.
package final class ReplyPairs {
    private var sum: UInt64 = 0

    /// 0 for a reply without such pairs, so that a later release may add a nil dictionary.
    package static func hash<Reply: Encodable>(of reply: Reply) -> UInt64 {
        let shape = TypeShape.of(Reply.self)
        guard shape.holdsListedPairs, !shape.holdsObjects else { return 0 }
        let sum = try? withEnoughStack(for: .output) { depth in
            let pairs = ReplyPairs()
            var bytes: [UInt8] = []
            try CBOREncoder.encode(reply, into: &bytes, refusesNaN: false, maximumDepth: depth, pairs: pairs)
            return pairs.sum
        }
        return sum ?? 0
    }

    func add(key: [UInt8], value: [UInt8]) {
        sum &+= StableHash.mix(key.withUnsafeBytes(ReplyHash.of), value.withUnsafeBytes(ReplyHash.of))
    }
}

/// An output that hides the type of the program's reply.
package protocol ErasedOutput {
    /// See ``ReplyPairs``.
    var hashOfPairs: UInt64 { get }
}
