package import Raft

/// A check of the data directory of a stopped node: reads everything and verifies its checksums. Changes nothing.
///
/// The state machine's own files are not checked. `raft log verify` adds those of the key-value state.
package struct DirectoryCheck: Sendable {
    /// Whether a node can start on the directory.
    package enum State: String, Sendable {
        case whole
        /// The next start repairs it; nothing is lost.
        case repairable
        /// The next start refuses it, or continues without it.
        case damaged
    }

    /// The result for one part of the directory.
    package struct Finding: Hashable, Sendable {
        /// `term and vote`, `peers`, `log` or `snapshot`; on a host also `group`.
        package let part: String
        package let path: String
        package let state: State
        /// What the part holds, or what is wrong with it and what to do.
        package let text: String
    }

    /// The cluster, node and incarnation that the directory belongs to.
    package let identity: Identity
    /// The results, in the order in which the parts were checked.
    package private(set) var findings: [Finding] = []

    /// Whether nothing is damaged.
    package var isWhole: Bool { !findings.contains { $0.state == .damaged } }

    /// `progress` is called from time to time with the last index read so far and the last index of the log.
    /// - Throws: `.wrongDirectory`, `.corrupt` and `.storage` as ``OfflineLog/init(_:fileSystem:)``, when the directory
    ///   cannot be checked at all.
    package init(
        _ path: String, fileSystem: any StorageFileSystem = POSIXFileSystem(),
        progress: (_ index: LogIndex, _ last: LogIndex) -> Void = { _, _ in }
    ) throws(RaftError) {
        let log = try OfflineLog(path, fileSystem: fileSystem)
        defer { log.close() }
        identity = log.identity
        let vote = log.path + "/vote"
        look("term and vote", vote) { () throws(RaftError) in
            let (state, isWhole) = try VoteFile.inspect(
                vote, incarnation: log.identity.incarnation, fileSystem: fileSystem)
            return isWhole
                ? (.whole, "\(state), in both copies")
                : (.repairable, "\(state) in one copy; the next start writes it to the other")
        }
        look("peers", log.path + "/peers") { () throws(RaftError) in
            (.whole, "incarnations of \(try PeerFile(directory: log.path, fileSystem: fileSystem).count) other members")
        }
        var end: LogIndex = 0
        var ends: [String: LogIndex] = [:]
        var replicas: [OfflineReplica] = []
        for (file, manifest) in try SnapshotDirectory.inspect(log.path, verifies: true, fileSystem: fileSystem) {
            look("snapshot", file) { () throws(RaftError) in
                let manifest = try manifest.get()
                end = max(end, manifest.last.index)
                let folder = parentDirectory(of: file)
                ends[folder] = max(ends[folder] ?? 0, manifest.last.index)
                return (.whole, "through \(manifest.last), \(manifest.byteCount) bytes, \(manifest.configuration)")
            }
        }
        if let refused = try RefusedSnapshot.find(in: log.path, for: log.recovered(), fileSystem: fileSystem) {
            end = max(end, refused.manifest.last.index)
            let text =
                "through \(refused.manifest.last), intact; an earlier release has refused it, and the next start uses it"
            findings.append(Finding(part: "snapshot", path: refused.path, state: .repairable, text: text))
        }
        look("log", DataDirectory.logPath(log.path)) { () throws(RaftError) in
            if let damage = log.explainedDamage { throw damage }
            try Self.readAll(log, progress)
            if log.identity.isOfHost { replicas = try log.replicas() }
            // A host's log is purged by copying what is still needed.
            guard end >= log.purged.index || log.identity.isOfHost else {
                throw RaftError.damaged(
                    "the log begins after entry \(log.purged), and no intact snapshot reaches that entry")
            }
            let text =
                log.last == log.purged
                ? "no entry after \(log.purged)"
                : "entries \(log.purged.index.next) through \(log.last), in \(log.segmentCount) segments"
            guard let torn = log.torn else { return (.whole, text) }
            return (
                .repairable,
                "\(text); a crash cut a write short at offset \(torn.offset) of \(torn.path); it was never acknowledged"
            )
        }
        for replica in replicas {
            look("group", replica.folder) { () throws(RaftError) in
                (.whole, try Self.describe(replica, snapshotEnd: ends[replica.folder] ?? 0, on: log.identity.node))
            }
        }
    }

    private static func describe(_ replica: OfflineReplica, snapshotEnd: LogIndex, on host: NodeID) throws(RaftError)
        -> String
    {
        let held = try replica.open()
        guard snapshotEnd >= held.purged.index else {
            throw RaftError(
                .corrupt,
                "\(replica.name): its log begins after entry \(held.purged), and no intact snapshot reaches that entry; start the host, and run `raft group replace-host \(host) \(host)`"
            )
        }
        let entries =
            held.last == held.purged
            ? "no entry after \(held.purged)" : "entries \(held.purged.index.next) through \(held.last)"
        return "\(replica.name): \(entries)" + (try replica.skippedEntries()).sorted().map { ", skips \($0)" }.joined()
    }

    /// Adds the result for a folder of the state machine, unless it is nil. The node cannot start meanwhile.
    package mutating func add(_ part: String, in directory: String, _ inspect: (_ path: String) -> (State, String)?)
        throws(RaftError)
    {
        let lock = try DirectoryLock(directory, POSIXFileSystem())
        defer { lock.release() }
        let path = directory + "/" + part
        if let (state, text) = inspect(path) {
            findings.append(Finding(part: part, path: path, state: state, text: text))
        }
    }

    private mutating func look(
        _ part: String, _ path: String, _ body: () throws(RaftError) -> (state: State, text: String)
    ) {
        do throws(RaftError) {
            let (state, text) = try body()
            findings.append(Finding(part: part, path: path, state: state, text: text))
        } catch {
            let error = identity.isOfHost ? error.advising(host: identity.node) : error
            findings.append(Finding(part: part, path: path, state: .damaged, text: error.message))
        }
    }

    /// Reads every entry. This verifies each record's own checksum, in addition to that of its frame.
    private static func readAll(_ log: OfflineLog, _ progress: (LogIndex, LogIndex) -> Void) throws(RaftError) {
        var next = log.purged.index.next
        while next <= log.last.index {
            do {
                next = try log.read(from: next, through: log.last.index, maximumBytes: 1 << 20).lastIndex.next
            } catch {
                throw RaftError(error, or: .storage)
            }
            progress(LogIndex(next.rawValue - 1), log.last.index)
        }
    }
}
