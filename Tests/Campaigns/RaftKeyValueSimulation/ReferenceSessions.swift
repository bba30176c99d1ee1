internal import Raft

/// Decides which committed entries take effect, independently of the nodes' tables of sessions.
///
/// It knows no limits and no expiry: the nodes of a run allow more than its clients use.
struct ReferenceSessions {
    private struct Session {
        var applied: Set<UInt64> = []
        /// The client has given up the commands below this number.
        var lowestUnanswered: UInt64 = 0
    }

    private var sessions: [UInt64: Session] = [:]

    /// Returns the bytes of the command in the next entry; nil if it has none, or one that must not be applied.
    mutating func command(in entry: Entry) -> ArraySlice<UInt8>? {
        guard entry.kind == .sessionCommand else { return entry.kind == .command ? entry.payload[...] : nil }
        var reader = ByteReader(entry.payload[...], of: "session command")
        guard let id = try? reader.take(UInt64.self), let sequence = try? reader.take(UInt64.self),
            let lowest = try? reader.take(UInt64.self)
        else { return nil }
        var session = sessions.removeValue(forKey: id) ?? Session()
        defer { sessions[id] = session }
        session.lowestUnanswered = max(session.lowestUnanswered, lowest)
        return sequence >= session.lowestUnanswered && session.applied.insert(sequence).inserted ? reader.rest : nil
    }
}
