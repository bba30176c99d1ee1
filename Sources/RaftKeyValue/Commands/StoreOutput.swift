internal import Raft
internal import RaftKeyValueModel

/// The output of a ``StoreCommand/request(_:_:)``.
package struct CommandReply: Hashable, Sendable {
    /// A session returns its stored reply to whoever knows its numbers, so the server checks whose it is.
    package let caller: Caller
    /// The revision of the log entry.
    package let entry: UInt64
    /// The revision of the last change of a key, before and after the command.
    package let before, after: UInt64
    package let output: KeyValueOutput
}

extension KeyValueOutput {
    init(_ reply: CommandReply) {
        var result = TransactionResult(succeeded: true, revision: nil, results: [])
        result.enclosure = Enclosure(reply)
        self = .transaction(result)
    }

    package var reply: CommandReply? {
        guard case .transaction(let result) = self else { return nil }
        return result.enclosure.flatMap { $0.value as? CommandReply }
    }
}

/// `bytes caller · u64 entry · u64 before · u64 after · the output`
extension CommandReply {
    /// The first byte of the output.
    static let tag: UInt8 = 8

    func encode(into bytes: inout [UInt8]) {
        bytes.append(Self.tag)
        bytes.put(counted: caller.bytes)
        for number in [entry, before, after] { bytes.put(number) }
        output.encode(into: &bytes)
    }

    /// - Parameter bytes: those after the tag.
    init(decoding bytes: ArraySlice<UInt8>) throws {
        var rest = ByteReader(bytes, of: "reply")
        caller = Caller(try rest.takeCounted())
        (entry, before, after) = (try rest.take(UInt64.self), try rest.take(UInt64.self), try rest.take(UInt64.self))
        guard rest.rest.first != Self.tag else { throw RaftError(.corrupt, "a reply holds another reply") }
        output = try KeyValueOutput(decoding: rest.rest)
    }
}
