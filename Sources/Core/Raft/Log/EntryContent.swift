/// The decoded content of an entry, for tools that display a log.
package enum EntryContent: Hashable, Sendable {
    case blank
    /// A note about a trap or a seal, described in words.
    case note(String)
    /// An encoded command of the state machine.
    case command(ArraySlice<UInt8>)
    case sessionCommand(SessionRequest, ArraySlice<UInt8>)
    /// An operation on a session, described in words.
    case session(String)
    case configuration(ClusterConfiguration)

    /// - Throws: ``RaftError/Code/corrupt`` if the payload does not match the entry's kind.
    package init(_ entry: Entry) throws(RaftError) {
        switch entry.kind {
        case .blank: self = (TrapNote(entry.payload)?.text ?? SealNote(entry.payload)?.text).map(Self.note) ?? .blank
        case .command: self = .command(entry.payload)
        case .configuration: self = .configuration(try ClusterConfiguration(decoding: entry.payload))
        case .sessionCommand:
            self = .sessionCommand(
                try SessionRequest(decoding: entry.payload), entry.kind.command(in: entry.payload))
        case .session: self = .session(try SessionOperation(decoding: entry.payload).description)
        }
    }
}

extension Entry {
    /// The hash of the command's idempotency key, by which a repetition is recognized; nil without a key.
    package var keyHashText: String? {
        guard kind == .sessionCommand, let key = try? KeyHeader(of: payload) else { return nil }
        return hexadecimal(key.hash.low, digits: 16)
    }
}

extension SessionOperation: CustomStringConvertible {
    /// A short sentence, such as "session 12 ends".
    var description: String {
        switch self {
        case .register(let limits):
            "a session\(limits.owner.map { " of user \($0.name)" } ?? "") with at most \(limits.replies) unanswered commands begins"
        case .keepAlive(let session, let lowest): "session \(session) is alive; commands below \(lowest) are answered"
        case .close(let session): "session \(session) ends"
        case .expire(let session, let index): "session \(session) ends if it has been silent since entry \(index)"
        }
    }
}
