/// The format: a part of CBOR (RFC 8949) that has one form for each value.
///
/// Numbers have the shortest head, lengths come first, and the keys of a map are text in ascending order. So equal values have
/// equal bytes in every process, and any CBOR tool can read them.
///
/// Invariant: every release writes the same bytes for a value, and accepts and refuses the same bytes. Otherwise replicas
/// diverge during an upgrade. The tests compare the coders with a reference. What only later releases accept needs a cluster
/// version: see ``CodingMode``. Other encoders' forms are read through a ``CBORRewriter``.
enum CBOR {
    /// What a value is used for.
    enum Use {
        case command, output, state
    }

    /// Thrown by the encoder and by the decoder alike.
    struct TooDeep: Error, CustomStringConvertible {
        let maximumDepth: Int
        var description: String { "more than \(maximumDepth) levels" }
    }

    /// Why bytes are no value.
    struct Malformed: Error, CustomStringConvertible {
        let description: String
        /// Whether they may be a value in a form that a ``CBORRewriter`` knows.
        var mayBeOtherForm = false
    }

    /// The limit for commands. On Linux, any thread has the stack for it.
    static let usualDepth = 200
    /// The limit for states and outputs.
    static let greatestDepth = 20_000

    /// The first three bits of a head.
    enum Major {
        static let unsigned: UInt8 = 0 << 5
        static let negative: UInt8 = 1 << 5
        static let bytes: UInt8 = 2 << 5
        static let text: UInt8 = 3 << 5
        static let list: UInt8 = 4 << 5
        static let map: UInt8 = 5 << 5
        static let tag: UInt8 = 6 << 5
    }

    /// Heads that say the whole value, or what kind of number follows.
    enum Simple {
        static let no: UInt8 = 0xF4
        static let yes: UInt8 = 0xF5
        static let null: UInt8 = 0xF6
        static let float: UInt8 = 0xFA
        static let double: UInt8 = 0xFB
    }
}
