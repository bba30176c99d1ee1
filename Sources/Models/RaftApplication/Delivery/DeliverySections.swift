internal import Raft

/// The sections that precede the rest of an application's snapshot, once its actors have sent messages or stored keys.
enum DeliverySections {
    static let header = Array("RAFTMSG1".utf8)

    /// Removes the header, if it is there.
    static func begins(_ contents: inout SnapshotContents) throws -> Bool {
        guard try contents.take(header.count, keeping: true) == header else { return false }
        _ = try contents.take(header.count)
        return true
    }

    static func put(_ section: [UInt8], into sink: StateSnapshot.Sink) throws {
        var length: [UInt8] = []
        length.put(UInt64(section.count))
        try sink(length[...])
        if !section.isEmpty { try sink(section[...]) }
    }

    static func take(from contents: inout SnapshotContents) throws -> [UInt8] {
        var length = ByteReader(try contents.take(8)[...], of: "snapshot")
        let count = Int(clamping: try length.take(UInt64.self))
        let section = try contents.take(count)
        guard section.count == count else {
            throw RaftError(.corrupt, "a section of the snapshot has \(section.count) of \(count) bytes")
        }
        return section
    }
}
