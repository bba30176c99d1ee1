package import Raft

/// What can be said about a program's state in a snapshot without its types.
package enum ProgramState {
    /// Returns the state as JSON; that of actors by kind and id. The library's own parts, such as sessions and timers, are left out.
    ///
    /// - Returns: nil unless the state is `Codable`, and has at most 200 levels.
    /// - Throws: if the snapshot is damaged.
    package static func json(of snapshot: any SnapshotReader) throws -> String? {
        var contents = SnapshotContents(snapshot)
        _ = try contents.take(Int(clamping: snapshot.manifest.sessionBytes))
        let bytes = try contents.all()[...]
        let own = (try? afterContext(bytes)) ?? bytes
        return own.starts(with: ActorPages.header) ? try json(ofActors: own) : CodedValue.json(of: own)
    }

    /// Skips the sections of a ``SavedContext``, which all have one form but for that of messages.
    ///
    /// - Throws: if there is none.
    private static func afterContext(_ bytes: ArraySlice<UInt8>) throws -> ArraySlice<UInt8> {
        var reader = ByteReader(bytes, of: "snapshot")
        while true {
            let header = try reader.take(count: 8)
            guard header.starts(with: "RAFT".utf8) else { return bytes }
            for _ in 0..<(header.elementsEqual(DeliverySections.header) ? 3 : 1) {
                _ = try reader.take(count: Int(clamping: reader.take(UInt64.self)))
            }
            if header.elementsEqual("RAFTAPP1".utf8) { return reader.rest }
        }
    }

    private static func json(ofActors bytes: ArraySlice<UInt8>) throws -> String? {
        var pages = try ActorPages(bytes)
        var kinds: [String: [String]] = [:]
        while let (kind, bytes) = try pages.next() {
            guard kind != ActorPages.migratedName else { continue }
            let page = try SavedPage(Array(bytes))
            for row in 0..<page.count {
                guard let state = CodedValue.json(of: page.stateBytes(at: row)) else { return nil }
                kinds[kind, default: []].append("\(JSONText.quoted(page.id(at: row).text)):\(state)")
            }
        }
        let fields = kinds.sorted { $0.key < $1.key }.map { "\(JSONText.quoted($0)):{\($1.joined(separator: ","))}" }
        return "{\(fields.joined(separator: ","))}"
    }
}
