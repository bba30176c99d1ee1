package import Raft

/// The file `applied` of a host: a ``ReplayMarkFile`` for each replica, behind its u32 length.
package final class SharedReplayMarks: Sendable {
    private let path: String
    private let fileSystem: any StorageFileSystem
    private let state = Locked((marks: [Incarnation: [UInt8]](), isChanged: false))
    private let writing = CriticalSection()

    package init(in directory: String, fileSystem: any StorageFileSystem = POSIXFileSystem()) {
        path = withoutTrailingSlashes(directory) + "/applied"
        self.fileSystem = fileSystem
    }

    /// Reads the file. After an error, the marks before the damage are known.
    package func load() throws {
        guard try fileSystem.kind(of: path) != nil else { return }
        let file = try fileSystem.open(path, .read)
        defer { file.close() }
        var reader = ByteReader(try file.bytes(0..<min(try file.size(), 1 << 30))[...], of: "file \(path)")
        while !reader.rest.isEmpty {
            let bytes = Array(try reader.take(count: Int(reader.take(UInt32.self))))
            let replica = try ReplayMarkFile.decode(bytes, from: path).incarnation
            state.withLock { $0.marks[replica] = bytes }
        }
    }

    package func mark(of replica: Incarnation) -> ReplayMark? {
        state.withLock { $0.marks[replica] }.flatMap { try? ReplayMarkFile.decode($0, from: path).mark }
    }

    /// Never waits for the disk.
    package func set(_ mark: ReplayMark, of replica: Incarnation) {
        let bytes = ReplayMarkFile.encode(mark, of: replica)
        state.withLock { if $0.marks.updateValue(bytes, forKey: replica) != bytes { $0.isChanged = true } }
    }

    /// Writes the file if a mark has changed, without the replicas that have ended.
    package func flush(keeping exists: (Incarnation) -> Bool) throws {
        try writing.withLock {
            let (marks, isChanged) = state.withLock { ($0.marks, exchange(&$0.isChanged, with: false)) }
            guard isChanged else { return }
            var bytes: [UInt8] = []
            for (replica, mark) in marks {
                guard exists(replica) else {
                    state.withLock { $0.marks[replica] = nil }
                    continue
                }
                bytes.put(UInt32(mark.count))
                bytes += mark
            }
            do { try fileSystem.replace(path, with: bytes) } catch {
                state.withLock { $0.isChanged = true }
                throw error
            }
        }
    }
}
