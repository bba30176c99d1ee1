/// Storage for snapshots. ``MemorySnapshotStore`` keeps them in memory, and `SnapshotDirectory` in RaftStorage keeps
/// them on disk.
///
/// A snapshot must last as long as the log that was purged because of it: a log on disk needs a snapshot store on disk.
/// Calls are synchronous and may block. They come from several threads, but never from the node's own loop.
public protocol SnapshotStore: AnyObject, Sendable {
    /// Returns the existing snapshots, and removes incomplete ones that a crash has left. Called once, before any other
    /// method.
    ///
    /// - Throws: If the store cannot be used. A damaged snapshot is not an error: it is set aside.
    func open() throws -> RecoveredSnapshots

    /// Begins a snapshot. Only one per origin can be written at a time; beginning another abandons the earlier one.
    func begin(_ origin: SnapshotOrigin) throws -> any SnapshotWriter

    /// - Throws: If the snapshot does not exist or cannot be read.
    func reader(of id: SnapshotID) throws -> any SnapshotReader

    /// Takes a damaged snapshot out of use, but keeps it so that it can be examined.
    func setAside(_ id: SnapshotID) throws

    /// Removes every snapshot from which the log no longer continues: those that end before entry `index`, and all but
    /// the two newest. The newest one always stays.
    func prune(endingBefore index: LogIndex) throws

    /// Where a repair keeps the state that it replaces. With the default, nil, the node logs that the state is not kept.
    /// A store that wraps another should pass this on.
    var replacedStateStore: (any ReplacedStateStore)? { get }

    func close()
}

extension SnapshotStore {
    public var replacedStateStore: (any ReplacedStateStore)? { nil }
}

/// A store in which an earlier release may have set an intact snapshot aside.
package protocol RepairableSnapshotStore {
    /// Takes such a snapshot back into use if the log needs it. Call it before the store is opened.
    ///
    /// - Returns: A line for the log; nil if there is none.
    func takeBack(for log: RecoveredLog) throws(RaftError) -> String?
}

/// The contents of a snapshot store when it is opened.
public struct RecoveredSnapshots: Sendable {
    /// The complete snapshots, newest first. Damage to their bytes is found only when they are read.
    public var manifests: [SnapshotManifest]
    /// A one-line message for each damaged snapshot that was set aside.
    public var damaged: [String]
    /// A copy of the newest manifest that the store has held, if it keeps one.
    package var lastManifest: SnapshotManifest?
    public init(manifests: [SnapshotManifest], damaged: [String]) {
        self.manifests = manifests
        self.damaged = damaged
    }
}

/// The origin of a snapshot.
public enum SnapshotOrigin: Hashable, Sendable {
    /// Built from this node's state machine.
    case own
    /// Received from a leader.
    case leader
}

/// A snapshot that is being written, from beginning to end. It is invisible until ``commit(_:)``.
public protocol SnapshotWriter: AnyObject, Sendable {
    /// The number of bytes written so far.
    var byteCount: UInt64 { get }
    /// The checksum of the bytes written so far.
    var checksum: UInt32 { get }
    func write(_ bytes: ArraySlice<UInt8>) throws
    /// Makes the snapshot durable under its name: first the bytes, then the name, then the directory that contains it.
    ///
    /// - Throws: ``RaftError/Code/corrupt`` if `manifest` does not match the written bytes. After this or any other
    ///   error the snapshot does not exist.
    func commit(_ manifest: SnapshotManifest) throws
    /// Discards the snapshot. Has no effect after a commit.
    func abandon()
}

/// A snapshot that is open for reading. It stays readable after it was removed. Use it from one thread at a time.
public protocol SnapshotReader: AnyObject, Sendable {
    var manifest: SnapshotManifest { get }
    /// Returns bytes of the snapshot from `offset` on: at least one and at most `maximumBytes`, or none at the end.
    ///
    /// - Throws: ``RaftError/Code/corrupt`` if they are not the bytes that were written.
    func read(at offset: UInt64, maximumBytes: Int) throws -> [UInt8]
}

extension SnapshotReader {
    /// Reads the whole snapshot. Throws unless every byte is as it was written.
    public func verify() throws {
        var contents = SnapshotContents(self)
        while try contents.next() != nil {}
    }
}
