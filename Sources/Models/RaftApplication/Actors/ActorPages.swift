internal import Raft

/// Reads the pages in the snapshot of an ``ActorGroup``, which describes the layout.
struct ActorPages {
    static var header: [UInt8] { Array("RAFTACT1".utf8) }
    /// Stands in the place of a kind, with the version of the last migration as its page.
    static var migratedName: String { "(migrated)" }

    /// The group's index and the number of groups.
    let place: [UInt32]
    private var reader: ByteReader

    init(_ bytes: ArraySlice<UInt8>) throws {
        guard bytes.starts(with: Self.header) else {
            throw RaftError(.corrupt, "the snapshot holds no actors; is it of another program?")
        }
        reader = ByteReader(bytes.dropFirst(Self.header.count), of: "snapshot of actors")
        place = [try reader.take(UInt32.self), try reader.take(UInt32.self)]
    }

    mutating func next() throws -> (kind: String, page: ArraySlice<UInt8>)? {
        guard !reader.rest.isEmpty else { return nil }
        let kind = String(decoding: try reader.takeCounted(), as: UTF8.self)
        return (kind, try reader.take(count: Int(clamping: reader.take(UInt64.self))))
    }
}
