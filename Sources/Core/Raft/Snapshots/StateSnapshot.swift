/// The state of a state machine at one moment. It is written out as bytes while the state machine continues.
public struct StateSnapshot: Sendable {
    /// Appends bytes to the snapshot.
    public typealias Sink = (ArraySlice<UInt8>) throws -> Void
    private let body: @Sendable (Sink) throws -> Void

    /// - Parameter write: Writes the state as it was when the snapshot was taken. Called at most once, on another
    ///   thread than the state machine's. It must rethrow errors of the sink, which mean that the snapshot is no longer
    ///   needed. It is released when it is no longer needed, whether it was called or not.
    public init(_ write: @escaping @Sendable (Sink) throws -> Void) { body = write }

    /// Writes the whole state. Rethrows errors of the state machine and of the sink.
    public func write(to sink: Sink) throws { try body(sink) }
}

/// The bytes of a snapshot, from beginning to end, for a state machine that restores its state.
public struct SnapshotContents {
    private let reader: any SnapshotReader
    private let pieceBytes: Int
    private var offset: UInt64 = 0
    private var checksum: UInt32 = 0
    /// Whether this build of the program has written the snapshot, here or on another member.
    package var isOfThisProgram = false
    /// Bytes that were read already and are returned next.
    private var held: [UInt8] = []
    var id: SnapshotID { reader.manifest.id }
    /// The version of the cluster at the snapshot's last entry.
    package var clusterVersion: ClusterVersion { reader.manifest.configuration.policy.version }

    /// - Parameters:
    ///   - reader: The snapshot to read.
    ///   - pieceBytes: The maximum number of bytes that ``next()`` returns.
    package init(_ reader: any SnapshotReader, pieceBytes: Int = 1 << 20) {
        self.reader = reader
        self.pieceBytes = pieceBytes
    }

    /// Returns the next bytes, or nil at the end. They can end anywhere, even inside one of your records.
    ///
    /// - Throws: If the bytes are not those that were written. At the end, also if the checksum of the whole does not
    ///   match.
    public mutating func next() throws -> [UInt8]? {
        if !held.isEmpty {
            defer { held = [] }
            return held
        }
        guard offset < reader.manifest.byteCount else {
            try reader.manifest.check(byteCount: offset, checksum: checksum)
            return nil
        }
        let bytes = try reader.read(at: offset, maximumBytes: pieceBytes)
        guard !bytes.isEmpty else {
            throw RaftError(
                .corrupt, "snapshot \(reader.manifest.id) ends at \(offset) of \(reader.manifest.byteCount) bytes")
        }
        offset += UInt64(bytes.count)
        checksum = SnapshotChecksum.of(bytes[...], continuing: checksum)
        return bytes
    }

    /// Removes what is not part of the state machine's state from the beginning.
    mutating func takeFront() throws -> SnapshotFront {
        try SnapshotFront(decoding: try take(Int(clamping: reader.manifest.sessionBytes)))
    }

    /// Returns the next `count` bytes, or fewer at the end. With `keeping`, they are also returned by the next read.
    package mutating func take(_ count: Int, keeping: Bool = false) throws -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(min(count, expectedCount))
        while bytes.count < count, let piece = try next() {
            let usedCount = min(piece.count, count - bytes.count)
            bytes += piece[..<usedCount]
            held = Array(piece[usedCount...])
        }
        if keeping { held = bytes + held }
        return bytes
    }

    /// How many bytes remain, so that an array for them need not grow and hold them twice. It has a limit, because the manifest
    /// may be wrong.
    private var expectedCount: Int { held.count + Int(min(reader.manifest.byteCount - offset, 1 << 30)) }

    /// Returns all remaining bytes, for a state machine that decodes them at once.
    public mutating func all() throws -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(expectedCount)
        while let piece = try next() { bytes += piece }
        return bytes
    }
}
