public import Raft

/// Names one effect in all its attempts, on every leader. Give its text to the receiver, so that it can ignore a repetition.
///
/// The text is a UUID that no other effect has, in any group or cluster. After a restore or a recovery, a timer of the old state
/// gives an equal effect the same text, and so do its messages and the timers that it sets for the same times.
/// An effect that was requested below cluster version 8 has the text `index.number`.
public struct EffectID: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The entry that has asked for the effect.
    public let index: LogIndex
    /// Counts the effects of that entry, from 0. For the timers of actors, each actor begins at a number of its own.
    public let number: UInt32
    /// Nil below cluster version 8, and where the place is enough to find a pending effect, as in the report of its end.
    var key: Key?

    /// The id without its key.
    var place: EffectID { EffectID(index: index, number: number) }

    /// Orders effects as they were requested, except among those of one call to an actor.
    public static func < (a: EffectID, b: EffectID) -> Bool {
        (a.index, a.number, a.key?.bits ?? 0) < (b.index, b.number, b.key?.bits ?? 0)
    }

    public var description: String { key?.text ?? "\(index).\(number)" }
}

extension EffectID {
    /// See ``Origins``. It has the form of a random UUID (RFC 9562, version 4), because some receivers take nothing else.
    struct Key: Hashable, Sendable {
        let high: UInt64
        let low: UInt64

        init(high: UInt64, low: UInt64) {
            self.high = high & ~0xF000 | 0x4000
            self.low = low & (.max >> 2) | 1 << 63
        }

        init?(text: String) {
            guard let bits = UInt128(text.filter { $0 != "-" }, radix: 16) else { return nil }
            self.init(high: UInt64(bits >> 64), low: UInt64(truncatingIfNeeded: bits))
            guard self.text == text else { return nil }
        }

        var bits: UInt128 { UInt128(high) << 64 | UInt128(low) }

        var text: String {
            let digits = String(bits, radix: 16)
            var text = Array(repeating: UInt8(ascii: "0"), count: 32 - digits.utf8.count) + digits.utf8
            for place in [20, 16, 12, 8] { text.insert(UInt8(ascii: "-"), at: place) }
            return String(decoding: text, as: UTF8.self)
        }
    }
}

extension EffectID: Codable {
    private enum CodingKeys: CodingKey { case index, number }
    /// Apart from the others, so that the check of a release finds the program's types unchanged since 0.8.0. No member of that
    /// release ever gets a key.
    private enum AddedKeys: CodingKey { case key }

    /// Reads the two numbers `index` and `number`, and the text `key` if there is one.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        index = LogIndex(try container.decode(UInt64.self, forKey: .index))
        number = try container.decode(UInt32.self, forKey: .number)
        let added = try decoder.container(keyedBy: AddedKeys.self)
        guard let text = try added.decodeIfPresent(String.self, forKey: .key) else { return }
        guard let key = Key(text: text) else {
            throw DecodingError.dataCorruptedError(
                forKey: .key, in: added, debugDescription: "it is not the key of an effect; pass the id on unchanged")
        }
        self.key = key
    }

    /// Writes the two numbers `index` and `number`, and the text `key` if there is one.
    public func encode(to encoder: any Encoder) throws {
        try Stored(index: index.rawValue, number: number, key: key?.text).encode(to: encoder)
    }

    private struct Stored: Encodable {
        let index: UInt64
        let number: UInt32
        let key: String?
    }
}
