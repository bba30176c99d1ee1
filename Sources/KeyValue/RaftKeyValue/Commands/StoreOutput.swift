internal import Raft
internal import RaftKeyValueModel

/// Every output of the store, as the server reads it.
///
/// The public ``KeyValueOutput`` cannot change, so it carries a refusal as text, and a reply in an
/// ``RaftKeyValueModel/Enclosure``.
package enum StoreOutput: Hashable, Sendable {
    /// Any output but the other two.
    case result(KeyValueOutput)
    case refused(RefusalReason)
    case reply(CommandReply)

    package init(_ output: KeyValueOutput) {
        switch output {
        case .refused(let text): self = .refused(RefusalReason(decoding: text))
        case .transaction: self = output.reply.map(Self.reply) ?? .result(output)
        case .done, .unchanged, .compacted, .granted, .revoked: self = .result(output)
        }
    }

    /// Why the command was refused, also inside a reply; nil if it was not.
    package var refusal: RefusalReason? {
        switch self {
        case .result: nil
        case .refused(let reason): reason
        case .reply(let reply): StoreOutput(reply.output).refusal
        }
    }

    /// Whether the command was refused because its node did not know yet that permissions are enforced.
    package var lacksCaller: Bool { if case .noCaller? = refusal { true } else { false } }
}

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
