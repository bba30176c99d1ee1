internal import Raft

/// What a message between actors says about earlier messages.
///
/// It follows the other fields of an ``AddressedMessage``, so that it can be removed for a group with an earlier version.
///
///     the message that was returned, if any · u64 `sentAt` · u64 `causedAt` · u32 length of the returned message
struct MessageHistory: Equatable, Sendable {
    /// The entry that first sent the message. Zero as long as the message's position on its route names that entry.
    var sentAt = LogIndex.zero
    /// For a returned message, the entry in which its receiver has sent the cause. An actor that was created
    /// later is not the one that has sent it. Zero if it is not known.
    var causedAt = LogIndex.zero
    /// For a returned message, the encoded one that could not be delivered, so that it can be sent again. It lacks the
    /// body if the returned message has that.
    var original: ArraySlice<UInt8> = []

    /// Set in the first byte of a message that has a history.
    static let flag: UInt8 = 0x80
    /// The two indexes, and the length of the original.
    private static let fixedBytes = 20

    var isEmpty: Bool { sentAt == .zero && causedAt == .zero && original.isEmpty }

    func encode(into bytes: inout [UInt8]) {
        bytes += original
        bytes.put(sentAt.rawValue)
        bytes.put(causedAt.rawValue)
        bytes.put(UInt32(truncatingIfNeeded: original.count))
    }

    /// Removes a history from the end of `bytes`.
    static func take(from bytes: inout ArraySlice<UInt8>) throws(RaftError) -> MessageHistory {
        var fixed = ByteReader(bytes.suffix(fixedBytes), of: "history of a message")
        let sentAt = LogIndex(try fixed.take(UInt64.self))
        let causedAt = LogIndex(try fixed.take(UInt64.self))
        let count = Int(try fixed.take(UInt32.self))
        var front = ByteReader(bytes.dropLast(fixedBytes).suffix(count), of: "history of a message")
        let original = try front.take(count: count)
        bytes = bytes.dropLast(fixedBytes + count)
        return MessageHistory(sentAt: sentAt, causedAt: causedAt, original: original)
    }
}
