internal import CChecksum

/// Identifies a snapshot permanently, by the incarnation of the node that built it and a number that is unique in that
/// incarnation. The bytes of two snapshots are never mixed, even if both end at the same entry.
public struct SnapshotID: Hashable, Sendable, CustomStringConvertible {
    public let builder: Incarnation
    public let number: UInt64
    public init(builder: Incarnation, number: UInt64) {
        self.builder = builder
        self.number = number
    }
    public var description: String { "\(builder)-\(String(number, radix: 16))" }
}

/// The description of a snapshot, without the state itself (Figure 13).
public struct SnapshotManifest: Hashable, Sendable {
    public var id: SnapshotID
    /// The last entry that the state includes. The log continues after it.
    public var last: LogID
    /// The newest configuration at or before ``last``.
    public var configuration: ClusterConfiguration
    /// The entry that holds ``configuration``.
    package var configurationID: LogID
    /// The checksum of the cluster's first entry; see ``Hello/bootstrap``.
    package var bootstrap: UInt64?
    /// The number of bytes in the snapshot.
    public var byteCount: UInt64
    /// The CRC-32C of these bytes.
    public var checksum: UInt32
    /// The number of bytes, at the beginning, that hold the ``SnapshotFront``. The rest is the state of the state
    /// machine.
    package var sessionBytes: UInt64

    package init(
        id: SnapshotID, last: LogID, configuration: ClusterConfiguration, configurationID: LogID, bootstrap: UInt64?,
        byteCount: UInt64, checksum: UInt32, sessionBytes: UInt64 = 0
    ) {
        self.id = id
        self.last = last
        self.configuration = configuration
        self.configurationID = configurationID
        self.bootstrap = bootstrap
        self.byteCount = byteCount
        self.checksum = checksum
        self.sessionBytes = sessionBytes
    }
}

extension SnapshotManifest {
    /// The same snapshot without the state, for a witness.
    var withoutState: SnapshotManifest {
        var manifest = self
        (manifest.byteCount, manifest.sessionBytes, manifest.checksum) = (0, 0, SnapshotChecksum.of([]))
        return manifest
    }

    /// Why the snapshot cannot serve as a backup: a witness has built it. Nil if it can.
    package var unfitnessAsBackup: String? {
        // A restore numbers its snapshot 1. A witness replaces it before any configuration says what it is.
        if id.number == 2, byteCount == 0, last == configurationID, IndexGap.isBefore(last.index) {
            return "the snapshot is from a restored witness, which holds no data; use one from another member"
        }
        return configuration.members.first { $0.isWitness && $0.incarnation == id.builder }.map {
            "the snapshot is from node \($0.id), a witness, which holds no data; use one from another member"
        }
    }
}

extension SnapshotManifest: CustomStringConvertible {
    /// A short text for logs, such as `snapshot 0a…1f-3c through 5020@8 (734 bytes)`.
    public var description: String { "snapshot \(id) through \(last) (\(byteCount) bytes)" }
}

// MARK: - Bytes

extension SnapshotManifest {
    /// Version 1 is for snapshots without client sessions; version 2 adds the number of their bytes.
    private static let versions: (plain: UInt8, withSessions: UInt8) = (1, 2)

    /// Encodes the manifest. The bytes are the same on every machine, on the wire and at the end of a snapshot file.
    /// docs/reference/formats.md has their layout. A new version must keep what `EncodedManifest` reads.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = [sessionBytes == 0 ? Self.versions.plain : Self.versions.withSessions]
        bytes.put(id.builder.rawValue)
        bytes.put(id.number)
        bytes.put(last.term.rawValue)
        bytes.put(last.index.rawValue)
        bytes.put(configurationID.term.rawValue)
        bytes.put(configurationID.index.rawValue)
        bytes.put(UInt8(bootstrap == nil ? 0 : 1))
        bytes.put(bootstrap ?? 0)
        bytes.put(byteCount)
        bytes.put(checksum)
        if sessionBytes > 0 { bytes.put(sessionBytes) }
        bytes += configuration.encoded
        return bytes
    }

    /// - Throws: ``RaftError/Code/corrupt`` if the bytes are not exactly one valid manifest.
    public init(decoding bytes: some Sequence<UInt8>) throws(RaftError) {
        var rest = ArraySlice(Array(bytes))
        func corrupt(_ reason: String) -> RaftError { RaftError(.corrupt, "snapshot manifest: \(reason)") }
        func take<T: FixedWidthInteger>(_: T.Type) throws(RaftError) -> T {
            let size = MemoryLayout<T>.size
            guard rest.count >= size else { throw corrupt("ends after \(rest.endIndex) bytes") }
            let value = rest.prefix(size).withUnsafeBytes { $0.loadUnaligned(as: T.self) }
            rest = rest.dropFirst(size)
            return T(littleEndian: value)
        }
        func takeID() throws(RaftError) -> LogID {
            let term = try take(UInt64.self)
            return LogID(term: Term(term), index: LogIndex(try take(UInt64.self)))
        }
        let version = try take(UInt8.self)
        guard version == Self.versions.plain || version == Self.versions.withSessions else {
            throw corrupt("version \(version); this program supports 1 and 2")
        }
        let builder = Incarnation(rawValue: try take(UInt64.self))
        id = SnapshotID(builder: builder, number: try take(UInt64.self))
        last = try takeID()
        configurationID = try takeID()
        let hasBootstrap = try take(UInt8.self)
        let mark = try take(UInt64.self)
        guard hasBootstrap <= 1, hasBootstrap == 1 || mark == 0 else { throw corrupt("bootstrap \(hasBootstrap)") }
        bootstrap = hasBootstrap == 1 ? mark : nil
        byteCount = try take(UInt64.self)
        checksum = try take(UInt32.self)
        sessionBytes = version == Self.versions.withSessions ? try take(UInt64.self) : 0
        configuration = try ClusterConfiguration(decoding: rest)
        guard last.index > 0, last.index.rawValue < .max - 1 else { throw corrupt("it ends with entry \(last)") }
        guard configurationID.index <= last.index, configurationID.term <= last.term else {
            throw corrupt("its configuration is of entry \(configurationID), after its last, \(last)")
        }
        guard byteCount <= UInt64(Int64.max) else { throw corrupt("\(byteCount) bytes of state") }
        guard sessionBytes <= byteCount, (sessionBytes > 0) == (version == Self.versions.withSessions) else {
            throw corrupt("\(sessionBytes) bytes of sessions in \(byteCount)")
        }
    }
}

/// The checksum of snapshots and of their pieces.
public enum SnapshotChecksum {
    /// Returns the CRC-32C of `bytes`. Pass the checksum of the preceding bytes as `crc` to continue it.
    public static func of(_ bytes: ArraySlice<UInt8>, continuing crc: UInt32 = 0) -> UInt32 {
        bytes.withUnsafeBytes { raft_crc32c(crc, $0.baseAddress, $0.count) }
    }
}
