public import Raft

/// The data directory of one node: locked, and checked to belong to this node.
///
/// Its parts are created in an order that survives a crash: term and vote, then an empty log, and last, by a rename,
/// the identity file. A directory with an identity file is therefore complete. One without it has never held an entry
/// or a vote, and counts as empty even when it is half-made.
public final class DataDirectory: Sendable {
    /// Whether the directory must already exist.
    public enum Mode: Hashable, Sendable {
        /// The node's first start: creates the directory if it is absent, empty or half-made, and opens it if it
        /// already belongs to this node.
        case create
        /// Any later start: the directory must exist.
        case existing
    }

    /// What a path holds.
    package enum Contents: Hashable, Sendable {
        /// Nothing, or a directory whose creation was cut short by a crash.
        case empty
        /// A data directory.
        case ours(Identity)
        /// Something else, with the reason why it is not a data directory.
        case foreign(String)
    }

    /// The path of the directory.
    public let path: String
    /// The cluster, node and incarnation that the directory belongs to.
    package let identity: Identity
    /// Whether this call created the directory.
    public let isNew: Bool
    /// All groups of a host share it, because their snapshots wait for each other.
    package let snapshotProgress = SnapshotProgress()
    let fileSystem: any StorageFileSystem
    private let lock: DirectoryLock

    var logPath: String { Self.logPath(path) }
    var votePath: String { path + "/vote" }

    /// Returns the total size of the log's segment files in bytes. Opens each of them.
    package func logBytes() throws(RaftError) -> Int {
        var bytes = 0
        for name in try fileSystem.list(logPath) where Segment.number(in: name) != nil {
            let file = try fileSystem.open(logPath + "/" + name, .read)
            defer { file.close() }
            bytes += try file.size()
        }
        return bytes
    }

    static func logPath(_ path: String) -> String { path + "/log" }
    static func identityPath(_ path: String) -> String { path + "/identity" }

    init(path: String, identity: Identity, isNew: Bool, fileSystem: any StorageFileSystem, lock: DirectoryLock) {
        self.path = path
        self.identity = identity
        self.isNew = isNew
        self.fileSystem = fileSystem
        self.lock = lock
    }

    /// Reports what a path holds, and changes nothing.
    ///
    /// - Throws: `.corrupt` or `.wrongDirectory` when the identity file cannot be read; `.storage`.
    package static func contents(of path: String, fileSystem: any StorageFileSystem = POSIXFileSystem())
        throws(RaftError)
        -> Contents
    {
        switch try fileSystem.kind(of: path) {
        case nil: return .empty
        case .directory: break
        default: return .foreign("it is not a directory")
        }
        if try fileSystem.kind(of: identityPath(path)) == .file {
            let file = try fileSystem.open(identityPath(path), .read)
            defer { file.close() }
            return .ours(try Identity(decoding: try file.bytes(0..<4096), path: identityPath(path)))
        }
        if try fileSystem.kind(of: unfinishedPath(path)) != nil {
            return .foreign("a recovery into it did not finish; run that recovery again")
        }
        // A half-made directory holds only these names and an empty log; some file systems add `lost+found`.
        for name in try fileSystem.list(path)
        where !["lock", "vote", "log", "identity.tmp", "unfinished.tmp", "lost+found"].contains(name) {
            return .foreign("it has no identity file, but holds \(name)")
        }
        guard try fileSystem.kind(of: logPath(path)) == .directory else { return .empty }
        for name in try fileSystem.list(logPath(path)) where !Segment.isTemporary(name) {
            guard Segment.number(in: name) == 1, try isUnused(logPath(path) + "/" + name, fileSystem) else {
                return .foreign("it has no identity file, but a log that is not empty: \(name)")
            }
        }
        return .empty
    }

    /// Whether a path without an identity file has the other files of a data directory in use.
    private static func hasLostIdentity(_ path: String, _ fileSystem: any StorageFileSystem) throws(RaftError) -> Bool {
        guard try fileSystem.kind(of: path) == .directory, try fileSystem.kind(of: path + "/vote") == .file,
            try fileSystem.kind(of: unfinishedPath(path)) == nil,
            try EndMark(in: path, fileSystem: fileSystem).read() == nil,
            try fileSystem.kind(of: logPath(path)) == .directory
        else { return false }
        return try fileSystem.list(logPath(path)).contains { Segment.number(in: $0) != nil }
    }

    private static func isUnused(_ path: String, _ fileSystem: any StorageFileSystem) throws(RaftError) -> Bool {
        let file = try fileSystem.open(path, .read)
        defer { file.close() }
        let size = try file.size()
        guard size == Format.minimumSegmentBytes else { return false }
        return try file.bytes(Format.firstFrame..<size).withUnsafeBytes(Sectors.isZero)
    }

    /// Opens or creates the directory of one node. A directory that is refused is not changed.
    ///
    /// `generator` is the random source for a new directory's incarnation.
    /// - Throws: `.wrongDirectory` when the directory belongs to another node or cluster, has a newer format, is in use
    ///   by another process, is not a data directory, or, with ``Mode/existing``, is empty. `.corrupt` when its
    ///   identity file is damaged or lost. `.invalidConfiguration` for an invalid path, cluster name or node id. `.storage`.
    public static func open(
        _ path: String, cluster: String, node: NodeID, mode: Mode, using generator: inout some RandomNumberGenerator
    ) throws(RaftError) -> DataDirectory {
        try open(path, cluster: cluster, node: node, mode: mode, fileSystem: POSIXFileSystem(), using: &generator)
    }

    package static func open(
        _ path: String, cluster: String, node: NodeID, mode: Mode, fileSystem: any StorageFileSystem,
        using generator: inout some RandomNumberGenerator
    ) throws(RaftError) -> DataDirectory {
        try checkNames(path, cluster: cluster, node: node)
        let path = withoutTrailingSlashes(path)
        let found = try contents(of: path, fileSystem: fileSystem)
        if case .foreign(let reason) = found, try hasLostIdentity(path, fileSystem) {
            throw RaftError.damaged("\(path): \(reason)")
        }
        try check(found, path, cluster, node, mode)
        try EndMark(in: path, fileSystem: fileSystem).check()
        try fileSystem.makeDirectories(path)
        let lock = try DirectoryLock(path, fileSystem)
        do throws(RaftError) {
            // Check again: another process may have created the directory before this one took the lock.
            let contents = try contents(of: path, fileSystem: fileSystem)
            try check(contents, path, cluster, node, mode)
            try EndMark(in: path, fileSystem: fileSystem).check()
            if case .ours(let identity) = contents {
                // The process that created the directory may have died before its last file names were durable.
                try fileSystem.syncDirectory(path)
                return DataDirectory(path: path, identity: identity, isNew: false, fileSystem: fileSystem, lock: lock)
            }
            let incarnation = Incarnation(rawValue: UInt64.random(in: 1...UInt64.max, using: &generator))
            let identity = Identity(cluster: cluster, node: node, incarnation: incarnation)
            let directory = DataDirectory(
                path: path, identity: identity, isNew: true, fileSystem: fileSystem, lock: lock)
            try directory.make()
            return directory
        } catch {
            lock.release()
            throw error
        }
    }

    /// - Throws: `.invalidConfiguration` for an invalid path, cluster name or node id.
    static func checkNames(_ path: String, cluster: String, node: NodeID) throws(RaftError) {
        guard !cluster.isEmpty, cluster.utf8.count <= 255, !cluster.utf8.contains(where: { $0 < 32 || $0 == 127 })
        else {
            throw RaftError(
                .invalidConfiguration,
                "the cluster's name has \(cluster.utf8.count) bytes; it must have 1 to 255, and no control characters")
        }
        guard node.rawValue > 0 else { throw RaftError(.invalidConfiguration, "node id 0; ids begin at 1") }
        guard !path.isEmpty else {
            throw RaftError(
                .invalidConfiguration, "the data directory's path is empty; give a directory that only this node uses")
        }
    }

    private static func check(
        _ contents: Contents, _ path: String, _ cluster: String, _ node: NodeID, _ mode: Mode
    ) throws(RaftError) {
        func refuse(_ reason: String, _ advice: String) -> RaftError {
            RaftError(.wrongDirectory, "\(path): \(reason). Nothing was changed. \(advice)")
        }
        switch contents {
        case .foreign(let reason):
            throw refuse("not a data directory: \(reason)", "Give the node an empty directory, or the one it used.")
        case .empty:
            guard mode == .create else {
                throw refuse(
                    "the directory is empty",
                    "Bootstrap a new cluster or join one with it, or give the node the directory it used.")
            }
        case .ours(let identity):
            guard identity.isOfHost == cluster.hasSuffix(Identity.hostMark) else {
                throw refuse(
                    "the directory belongs to \(identity.isOfHost ? "a host of many groups, not to a single node" : "a single node, not to a host of many groups")",
                    "Correct the directory.")
            }
            guard identity.cluster == cluster else {
                throw refuse(
                    "the directory belongs to cluster \"\(identity.cluster)\", not to \"\(cluster)\"",
                    "Correct the cluster's name or the directory.")
            }
            guard identity.node == node else {
                throw refuse(
                    "the directory belongs to node \(identity.node), not to node \(node)",
                    "Correct the node's id or the directory.")
            }
        }
    }

    /// - Parameters:
    ///   - state: the term and vote that the node begins with.
    ///   - fill: writes any further initial contents, before the identity file completes the directory.
    func make(
        state: HardState = HardState(), fill: () throws(RaftError) -> Void = {}
    ) throws(RaftError) {
        // An earlier start may have created the directory, or one of its parents, and died before that name was
        // durable. The node's user may lack permission to read a parent directory, so errors are ignored.
        var above = path
        while parentDirectory(of: above) != above {
            above = parentDirectory(of: above)
            try? fileSystem.syncDirectory(above)
        }
        try VoteFile.create(votePath, state: state, incarnation: identity.incarnation, fileSystem: fileSystem)
        if try fileSystem.kind(of: logPath) == nil { try fileSystem.makeDirectory(logPath) }
        // A crash in an earlier attempt may have left a segment of another incarnation. It holds nothing: see
        // `contents`.
        let leftover = logPath + "/" + Segment.name(of: 1)
        if try fileSystem.kind(of: leftover) != nil { try fileSystem.remove(leftover) }
        // The smallest possible segment, so that the first start does not wait. The next one is prepared while this one
        // is in use.
        let first = try Segment.create(
            number: 1, size: Format.minimumSegmentBytes, incarnation: identity.incarnation, in: logPath,
            fileSystem: fileSystem)
        first.file.close()
        try fill()
        try fileSystem.syncDirectory(path)
        try fileSystem.replace(Self.identityPath(path), with: identity.encoded)
    }

    /// Returns a share in the directory's lock. Everything that writes to the directory holds one.
    ///
    /// - Throws: `.wrongDirectory` when ``close()`` was called and another node has taken the directory since;
    ///   `.storage`.
    func locked() throws(RaftError) -> DirectoryLock {
        if let share = lock.share() { return share }
        return try DirectoryLock(path, fileSystem)
    }

    /// Releases this object's share in the lock. Another node can use the directory once the log, the snapshots and
    /// everything else that was opened from it have stopped writing.
    public func close() { lock.release() }
}
