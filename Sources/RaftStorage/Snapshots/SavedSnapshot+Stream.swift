public import Raft

extension SavedSnapshot {
    /// Returns a writer that sends a saved snapshot to a destination that takes bytes in order, such as a pipe.
    ///
    /// The receiver finds out whether the snapshot is complete by reading it as a ``SavedSnapshot``.
    ///
    /// - Parameter write: takes the next bytes. The writer throws its errors.
    public static func write(
        _ write: @escaping @Sendable ([UInt8]) throws(RaftError) -> Void
    ) throws(RaftError) -> any SnapshotWriter {
        try Self.write(at: nil, write)
    }

    /// The same for a backup that records its ``time``.
    package static func write(
        at time: Int64?, _ write: @escaping @Sendable ([UInt8]) throws(RaftError) -> Void
    ) throws(RaftError) -> any SnapshotWriter {
        try SnapshotFileWriter(
            temporary: "stream", in: ".", fileSystem: ByteStream(write), isReadable: false, time: time,
            name: { _ in "stream" }, onCommit: { _ in })
    }
}

/// A file system with a single file that can only be written in order, from beginning to end.
private final class ByteStream: FileSystem, FileHandle {
    let path = "the snapshot"
    let processID = 0
    private let take: @Sendable ([UInt8]) throws(RaftError) -> Void
    private let count = Locked(0)

    init(_ take: @escaping @Sendable ([UInt8]) throws(RaftError) -> Void) { self.take = take }

    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(RaftError) {
        guard count.withLock({ $0 }) == offset else {
            throw RaftError(.storage, "a stream can only be written in order")
        }
        try take(Array(bytes))
        count.withLock { $0 += bytes.count }
    }

    func size() throws(RaftError) -> Int { count.withLock { $0 } }
    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(RaftError) -> Int { 0 }
    func sync() throws(RaftError) {}
    func tryLock() throws(RaftError) -> Bool { true }
    func close() {}

    func open(_ path: String, _ mode: OpenMode) throws(RaftError) -> any FileHandle { self }
    func kind(of path: String) throws(RaftError) -> FileKind? { nil }
    func rename(_ path: String, to newPath: String) throws(RaftError) {}
    func remove(_ path: String) throws(RaftError) {}
    func list(_ directory: String) throws(RaftError) -> [String] { [] }
    func makeDirectory(_ path: String) throws(RaftError) {}
    func syncDirectory(_ path: String) throws(RaftError) {}
}
