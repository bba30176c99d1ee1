package import Raft

/// The folder `damaged` in a data directory, to which a member moves its data in order to rejoin as a new incarnation.
///
/// It is inside, because the directory may be a mount point. Only names record the progress, so no flipped bit changes it:
///
///     moving       the old files are being moved here
///     moved        all are here, and the new incarnation is being created
///     T            the old data directory, set aside T seconds after 1970
///     T.replaced   emptied, because the new incarnation has caught up; counts towards the limit for a day
///     T.kept       of another history than the one that the node has joined; left to the operator
package struct DamagedData: Sendable {
    /// Other names are the operator's, and stay. The identity is first: without it no release starts on the rest.
    private static let names = [
        "identity", "vote", "log", "snapshots", "peers", "skipped", "machine", "state", "served", "outvoted", newDisk,
        "applying", "held", "applied", "superseded", "outdated", ManifestCopy.name, "groups", "reserve", "release",
    ]
    /// The file by which an operator says that an empty directory is not an unmounted disk. It counts once.
    static let newDisk = "new-disk"
    private static let day: Int64 = 86_400

    private let directory: String
    private let cluster: String
    private let node: NodeID
    private let fileSystem: any StorageFileSystem
    package var path: String { directory + "/damaged" }
    private var moving: String { path + "/moving" }
    private var moved: String { path + "/moved" }
    private var solePath: String { directory + "/sole" }
    private var outdatedPath: String { directory + "/outdated" }

    package init(
        in directory: String, cluster: String, node: NodeID, fileSystem: any StorageFileSystem = POSIXFileSystem()
    ) {
        self.directory = withoutTrailingSlashes(directory)
        self.cluster = cluster
        self.node = node
        self.fileSystem = fileSystem
    }

    private func exists(_ path: String) throws(RaftError) -> Bool { try fileSystem.kind(of: path) != nil }

    private func list(_ path: String) throws(RaftError) -> [String] {
        guard try fileSystem.kind(of: directory) == .directory, try fileSystem.kind(of: path) == .directory else {
            return []
        }
        return try fileSystem.list(path)
    }

    private func folders() throws(RaftError) -> [(time: Int64, isReplaced: Bool)] {
        try list(path).compactMap { name in
            guard let time = UInt32(name.prefix { $0 != "." }), ["\(time)", "\(time).replaced"].contains(name) else {
                return nil
            }
            return (Int64(time), name.hasSuffix(".replaced"))
        }
    }

    /// Whether ``finish(now:using:)`` has work to do.
    package func isBegun() throws(RaftError) -> Bool { try list(path).contains { $0 == "moving" || $0 == "moved" } }

    /// Whether data was set aside, and the new incarnation has not caught up yet. An operator may have taken the data away.
    package func isRejoining() throws(RaftError) -> Bool {
        if try folders().contains(where: { !$0.isReplaced }) { return true }
        return try list(directory).contains("rejoining")
    }

    /// The old data directories that are not replaced yet.
    func unreplaced() throws(RaftError) -> [String] {
        try folders().filter { !$0.isReplaced }.map { "\(path)/\($0.time)" }
    }

    // MARK: Finding damage

    /// Whether a start has failed because of this member's disk, and not because of its settings or its program.
    package static func isDamage(_ error: RaftError) -> Bool {
        if error.code == .corrupt { return error.corruption != .unknownFormat }
        return error.cause as? FileProblem == .unreadable
    }

    /// Checks the small files, also for damage that a start takes for a wrong directory. Changes nothing.
    package func check() throws(RaftError) {
        let (names, identityPath) = (try list(directory), DataDirectory.identityPath(directory))
        guard try EndMark(in: directory, fileSystem: fileSystem).read() == nil else { return }
        guard names.contains("identity") else {
            if try isNewDisk() {
                throw RaftError(.corrupt, "\(directory)/\(Self.newDisk) says that its data is lost")
            }
            guard !names.contains("unfinished"),
                try DataDirectory.contents(of: directory, fileSystem: fileSystem) != .empty
            else { return }
            let hasLog = try list(DataDirectory.logPath(directory)).contains { Segment.number(in: $0) != nil }
            if try !folders().isEmpty || hasLog { throw RaftError(.corrupt, "\(identityPath) is missing") }
            return
        }
        let file = try fileSystem.open(identityPath, .read)
        defer { file.close() }
        let identity = try Identity(decoding: try file.bytes(0..<4096), path: identityPath)
        guard identity.node == node, identity.cluster == cluster else { return }
        guard names.contains("log") else { throw RaftError(.corrupt, "\(directory)/log is missing") }
        _ = try VoteFile.inspect(directory + "/vote", incarnation: identity.incarnation, fileSystem: fileSystem)
        _ = try PeerFile(directory: directory, fileSystem: fileSystem)
    }

    /// Whether an operator has said that the data is lost, so that there is nothing to give up.
    package func isNewDisk() throws(RaftError) -> Bool {
        try Set(list(directory)).subtracting(["lock", "lost+found", "damaged"]) == [Self.newDisk]
    }

    /// Records that the directory lacks entries which it had, and why. Its files look intact, but it must not vote again.
    package func markOutdated(_ reason: RaftError) throws(RaftError) {
        let file = try fileSystem.open(outdatedPath, .createEmpty)
        defer { file.close() }
        try fileSystem.syncDirectory(directory)
        try? file.write(Array(reason.finding.utf8), at: 0)
    }

    package func checkIsNotOutdated() throws(RaftError) {
        guard try list(directory).contains("outdated") else { return }
        let reason = String(decoding: (try? fileSystem.reread(outdatedPath, upTo: 4096)) ?? [], as: UTF8.self)
        throw RaftError(.oldCopy, "\(outdatedPath) says that an earlier run has lost entries: \(reason)")
    }

    /// Records whether the node is the only member. A damaged log could not say it.
    package func note(isSole: Bool) throws(RaftError) { try setMark(solePath, isSole) }

    /// Records whether a host is restored as a drill. A damaged log could not say it.
    func note(isOfDrill: Bool) throws(RaftError) { try setMark(directory + "/drill", isOfDrill) }

    package func isOfDrill() throws(RaftError) -> Bool { try list(directory).contains("drill") }

    private func setMark(_ mark: String, _ isSet: Bool) throws(RaftError) {
        guard try exists(mark) != isSet else { return }
        if isSet { try fileSystem.open(mark, .createEmpty).close() } else { try fileSystem.remove(mark) }
        try fileSystem.syncDirectory(directory)
    }

    // MARK: Setting aside

    /// - Parameter now: in seconds since 1970.
    /// - Throws: `damage`, with the reason why the node does not rejoin.
    package func checkMayBegin(after damage: RaftError, maximumCount: Int, now: Int64) throws(RaftError) {
        func refuse(_ reason: String) -> RaftError {
            RaftError(damage.code, "node \(node) does not rejoin, because \(reason). \(damage.message)")
        }
        try EndMark(in: directory, fileSystem: fileSystem).check()
        if try exists(solePath) { throw refuse("it is the only member; restore a backup") }
        let count = try folders().count { !$0.isReplaced || abs(now - $0.time) < Self.day }
        guard count < maximumCount else {
            throw refuse(
                "it has done so \(count) time\(count == 1 ? "" : "s") within a day or without catching up; replace its disk, or raise the limit (--max-rejoins, maximumRejoinCount)"
            )
        }
    }

    /// Decides durably that the incarnation in the directory has ended. No node may run on it.
    package func begin(after damage: RaftError, maximumCount: Int, now: Int64) throws(RaftError) {
        try checkMayBegin(after: damage, maximumCount: maximumCount, now: now)
        try fileSystem.makeDirectories(directory)
        let lock = try DirectoryLock(directory, fileSystem)
        defer { lock.release() }
        if try !isBegun() { try fileSystem.makeDirectories(moving) }
    }

    /// Moves the old data and creates the new incarnation, if that was begun. Continues after a crash at any point.
    ///
    /// - Returns: where the old data is; nil if there was nothing to do.
    package func finish(now: Int64, using generator: inout some RandomNumberGenerator) throws(RaftError) -> String? {
        guard try isBegun() else { return nil }
        for place in [directory, moving, moved] {
            guard case .ours(let owner)? = try? DataDirectory.contents(of: place, fileSystem: fileSystem),
                owner.node != node || owner.cluster != cluster
            else { continue }
            throw RaftError(
                .wrongDirectory,
                "\(directory) belongs to node \(owner.node) of cluster \(owner.cluster). Nothing was changed. Correct the settings."
            )
        }
        let lock = try DirectoryLock(directory, fileSystem)
        defer { lock.release() }
        // An earlier process may have died before its last names were durable.
        for folder in [directory, path] { try fileSystem.syncDirectory(folder) }
        if try exists(moving) {
            try moveAll()
            try rename(moving, to: moved)
        }
        // An operator may take the old data elsewhere for a recovery. A full disk must not prevent the rejoin.
        try? RevocationFile.pass(from: [directory], to: moved, fileSystem)
        if try !exists(DataDirectory.identityPath(directory)) {
            try create(Incarnation(rawValue: .random(in: 1..<UInt64.max, using: &generator)), lock)
        }
        let (taken, earliest) = (try folders().map(\.time), Int64(UInt32(clamping: now)))
        let kept = "\(path)/\((earliest...).first { !taken.contains($0) } ?? earliest)"
        try rename(moved, to: kept)
        return kept
    }

    /// Moves every file, or none: a mount point, for example, cannot be renamed.
    private func moveAll() throws(RaftError) {
        do { try move(Self.names, from: directory, to: moving) } catch {
            try move(Self.names.reversed(), from: moving, to: directory)
            try fileSystem.remove(moving)
            try fileSystem.syncDirectory(path)
            throw RaftError(
                .wrongDirectory,
                "node \(node) does not rejoin, because its data cannot be set aside: \(error.message). Nothing was moved. If a part of \(directory) is a mount point, remove the member, and add it again with empty folders"
            )
        }
    }

    private func move(_ names: [String], from source: String, to target: String) throws(RaftError) {
        for name in names where try exists("\(source)/\(name)") {
            try fileSystem.rename("\(source)/\(name)", to: "\(target)/\(name)")
            for folder in [target, source] { try fileSystem.syncDirectory(folder) }
        }
    }

    private func create(_ incarnation: Incarnation, _ lock: DirectoryLock) throws(RaftError) {
        let identity = Identity(cluster: cluster, node: node, incarnation: incarnation)
        try DataDirectory(path: directory, identity: identity, isNew: true, fileSystem: fileSystem, lock: lock).make {
            () throws(RaftError) in
            try setMark(directory + "/rejoining", true)
            // As a node that has joined, it has no vote until a configuration binds it.
            do { try PeerFile(directory: directory, fileSystem: fileSystem).remember(incarnation, of: node) } catch {
                throw RaftError(error, or: .storage)
            }
            if let skipped = try? SkippedEntries.read(moved, fileSystem), !skipped.isEmpty {
                try SkippedEntries.write(skipped, directory, fileSystem)
            }
        }
    }

    private func rename(_ folder: String, to name: String) throws(RaftError) {
        try fileSystem.rename(folder, to: name)
        try fileSystem.syncDirectory(path)
    }

    // MARK: Afterwards

    /// Exempts old data from deletion if the node has joined another history, which may lack all of it. Returns its paths.
    package func keepOtherHistories(than joined: ClusterConfiguration) throws(RaftError) -> [String] {
        var kept: [String] = []
        for folder in try unreplaced() where isOfOtherHistory(folder, than: joined) {
            try rename(folder, to: folder + ".kept")
            kept.append(folder + ".kept")
        }
        return kept
    }

    private func isOfOtherHistory(_ folder: String, than joined: ClusterConfiguration) -> Bool {
        if let peers = try? PeerFile(directory: folder, fileSystem: fileSystem) {
            if let history = peers.incarnation(of: 0) { return history.rawValue != joined.historyID }
            // It was itself still joining.
            if peers.incarnation(of: node) != nil { return false }
        }
        // The list of removed members comes last, because a recovery puts the old history's members there too.
        if let history = recordedHistory(in: folder) { return history != joined.historyID }
        guard case .ours(let old)? = try? DataDirectory.contents(of: folder, fileSystem: fileSystem) else {
            return false
        }
        return !joined.removed.contains(.init(id: node, incarnation: old.incarnation))
    }

    private func recordedHistory(in folder: String) -> UInt64? {
        let snapshots = (try? SnapshotDirectory.inspect(folder, verifies: false, fileSystem: fileSystem)) ?? []
        if let id = snapshots.compactMap({ try? $0.manifest.get().configuration.historyID }).first { return id }
        guard let old = try? SalvagedDirectory(folder, fileSystem: fileSystem) else { return nil }
        old.log.close()
        return old.configurations.compactMap(\.historyID).last
    }

    /// Deletes the old data if the node's status shows that it is replaced. Returns whether it does.
    package func discard(ifReplacedBy status: NodeStatus, now: Int64) throws(RaftError) -> Bool {
        guard status.hasRejoined else { return false }
        try setMark(directory + "/rejoining", false)
        for (time, isReplaced) in try folders() {
            let folder = "\(path)/\(time).replaced"
            if !isReplaced { try rename("\(path)/\(time)", to: folder) }
            try empty(folder)
            if abs(now - time) >= Self.day { try fileSystem.remove(folder) }
        }
        return true
    }

    private func empty(_ folder: String) throws(RaftError) {
        for name in try fileSystem.list(folder) {
            // This comes first, so that a symbolic link is removed and never followed.
            if (try? fileSystem.remove("\(folder)/\(name)")) != nil { continue }
            try empty("\(folder)/\(name)")
            try fileSystem.remove("\(folder)/\(name)")
        }
    }
}
