package import Raft

/// The file `applied` in a data directory. If it is lost or damaged, the next start does not check its replay.
///
///     "RAFTAPL1" · u64 incarnation · u64 term, u64 index of the entry · u32 version · the build ·
///     for each field of the state: its path, u64 hash · u32 CRC
///
/// Texts begin with a u32 length. In place of a hash, the field `(origin)` has the index after which that build has
/// applied every entry itself.
package final class ReplayMarkFile: Sendable {
    /// Another way to hash needs another title.
    private static let title = Array("RAFTAPL1".utf8)
    /// Stored among the fields of the state, where earlier releases ignore a name that they do not compute.
    private static let originField = "(origin)"

    private let path: String
    private let incarnation: Incarnation
    private let fileSystem: any StorageFileSystem = POSIXFileSystem()
    private let waiting = Locked<ReplayMark?>(nil)
    private let writing = CriticalSection()

    package init(in directory: String, of incarnation: Incarnation) {
        path = withoutTrailingSlashes(directory) + "/applied"
        self.incarnation = incarnation
    }

    /// Returns nil if there is no file, or it is that of another incarnation.
    package func read() throws -> ReplayMark? {
        guard try fileSystem.kind(of: path) != nil else { return nil }
        let file = try fileSystem.open(path, .read)
        defer { file.close() }
        let found = try Self.decode(file.bytes(0..<min(try file.size(), 16 << 20)), from: path)
        return found.incarnation == incarnation ? found.mark : nil
    }

    static func decode(_ bytes: [UInt8], from path: String) throws -> (incarnation: Incarnation, mark: ReplayMark) {
        guard bytes.starts(with: Self.title), Self.sealed(Array(bytes.dropLast(4))) == bytes else {
            throw RaftError(.corrupt, "\(path) differs from what this release writes")
        }
        var rest = ByteReader(bytes.dropFirst(Self.title.count).dropLast(4), of: "mark of the applied state")
        let incarnation = Incarnation(rawValue: try rest.take(UInt64.self))
        func text() throws -> String {
            String(decoding: try rest.take(count: Int(rest.take(UInt32.self))), as: UTF8.self)
        }
        var mark = ReplayMark(
            entry: LogID(term: Term(try rest.take(UInt64.self)), index: LogIndex(try rest.take(UInt64.self))),
            version: try rest.take(UInt32.self), build: try text(), state: StateFingerprint(fields: [:]))
        while !rest.rest.isEmpty {
            let name = try text()
            mark.state.fields[name] = try rest.take(UInt64.self)
        }
        mark.origin = mark.state.fields.removeValue(forKey: originField).map { LogIndex($0) }
        return (incarnation, mark)
    }

    /// Sets what ``flush()`` writes. Never waits for the disk.
    package func set(_ mark: ReplayMark) { waiting.withLock { $0 = mark } }

    package func flush() throws {
        try writing.withLock {
            guard let mark = waiting.withLock({ $0.take() }) else { return }
            try fileSystem.replace(path, with: Self.encode(mark, of: incarnation))
        }
    }

    static func encode(_ mark: ReplayMark, of incarnation: Incarnation) -> [UInt8] {
        var bytes = Self.title
        for number in [incarnation.rawValue, mark.entry.term.rawValue, mark.entry.index.rawValue] {
            bytes.put(number)
        }
        bytes.put(mark.version)
        bytes.put(UInt32(mark.build.utf8.count))
        bytes += mark.build.utf8
        var fields = mark.state.fields
        fields[originField] = mark.origin?.rawValue
        for (name, hash) in fields.sorted(by: { $0.key < $1.key }) {
            bytes.put(UInt32(name.utf8.count))
            bytes += name.utf8
            bytes.put(hash)
        }
        return sealed(bytes)
    }

    private static func sealed(_ contents: [UInt8]) -> [UInt8] {
        var bytes = contents
        bytes.put(contents.withUnsafeBytes { Format.checksum($0) })
        return bytes
    }
}
