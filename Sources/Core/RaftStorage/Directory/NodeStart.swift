package import Raft

/// The checks before a node starts, for `raft serve` and for programs that embed one. A check that refuses changes nothing,
/// and its error says what is wrong and what to do.
package struct NodeStart {
    /// What the node does if its directory is empty.
    package enum Origin: Sendable {
        case bootstrap, join, refuse
    }

    /// Who starts the node.
    package enum Starter: Sendable {
        case server, program, host
    }

    /// A line for the log.
    package struct Note {
        package let text: String
        package let isWarning: Bool

        static func notice(_ text: String) -> Note { Note(text: text, isWarning: false) }
        static func warning(_ text: String) -> Note { Note(text: text, isWarning: true) }
    }

    private let path: String
    private let origin: Origin
    /// The members that the operator has given, if any.
    private let members: ClusterConfiguration?
    package let starter: Starter
    /// Whether messages name the flags of `serve`, instead of the arguments in Swift.
    package var usesFlags: Bool
    /// The node's settings. ``check(_:_:)`` adds what the directory says.
    package private(set) var settings: Configuration
    /// The newest snapshot, after ``check(_:_:)``.
    package private(set) var snapshot: SnapshotManifest?

    /// The members with which an empty directory begins a cluster, if it does.
    package var initialMembers: ClusterConfiguration? { origin == .bootstrap ? members : nil }

    private var id: NodeID { settings.id }
    private var mark: StartedMark { StartedMark(beside: path, cluster: settings.cluster, node: id) }
    private var hadData: String { "node \(id) has had data there, as \(mark.path) says" }
    private var join: String { usesFlags ? "--join" : "members: .join" }

    package init(
        _ settings: Configuration, in path: String, _ origin: Origin, members: ClusterConfiguration?,
        by starter: Starter
    ) {
        self.settings = settings
        self.settings.environment.needsPorts = true
        self.path = path
        self.origin = origin
        self.members = members
        self.starter = starter
        usesFlags = starter == .server
    }

    // MARK: Before the directory is opened

    /// Decides whether to open or create the data directory.
    ///
    /// - Throws: if it belongs to something else, or if it is empty and this cannot be a first start.
    package func directoryMode() throws(RaftError) -> DataDirectory.Mode {
        guard case .empty = try DataDirectory.contents(of: path) else { return .existing }
        let remedy =
            "correct \(usesFlags ? "--data" : "the path") or mount its disk. If the data is lost, remove the member, and add it again with \(join)"
        switch origin {
        case .join: return .create
        case .refuse:
            throw RaftError(
                .wrongDirectory,
                "there is no data in \(path). If this node had data, \(remedy). \(usesFlags ? "Use --bootstrap" : "Name the initial members") only for a cluster that has never run"
            )
        case .bootstrap:
            try checkInitialMembers()
            // The others would refuse this node. But it may be the only member, or all disks may be missing.
            guard try mark.isThere() else { return .create }
            throw RaftError(
                .wrongDirectory,
                "there is no data in \(path), but \(hadData); \(remedy). To begin a new cluster with all members empty, remove \(mark.path) on each of them first"
            )
        }
    }

    /// - Throws: `.wrongDirectory` if the directory is empty although this node has had data there.
    package func checkIsNotLost() throws(RaftError) {
        guard case .empty = try DataDirectory.contents(of: path), try mark.isThere() else { return }
        throw RaftError(
            .wrongDirectory,
            "there is no data in \(path), but \(hadData); mount its disk. If the data is lost, create the empty file \(path)/\(DamagedData.newDisk), and the node rejoins. For a first start, remove \(mark.path)"
        )
    }

    package mutating func note(isRejoining: Bool) { settings.environment.isRejoining = isRejoining }

    private func checkInitialMembers() throws(RaftError) {
        guard let members else { return }
        guard members.isVoter(id) else {
            throw RaftError(
                .invalidConfiguration,
                "node \(id) is not among the initial voters \(members.voters); add it to the list, or start it with \(join)"
            )
        }
        for member in members.members {
            // Nobody dials a sole member, so its port may be 0.
            let fault =
                MemberAddress(member.address).fault(anyPort: members.members.count == 1)
                ?? MemberText.fault(ofZone: member.zone)
            if let fault { throw RaftError(.invalidConfiguration, "initial member \(member.id): \(fault)") }
        }
    }

    // MARK: With the directory and its log

    /// Checks the settings against the data, and completes them from it. Then leaves the mark that protects the next start.
    package mutating func check(_ directory: DataDirectory, _ log: RecoveredLog) throws(RaftError) -> [Note] {
        var notes = try SnapshotDirectory(directory: directory).takeBack(for: log).map { [Note.notice($0)] } ?? []
        snapshot = try SnapshotDirectory.inspect(path, verifies: false).lazy.compactMap { try? $0.manifest.get() }.first
        let newest = try ClusterConfiguration.newest(log.configurations, snapshot: snapshot)
        let incarnation = directory.identity.incarnation
        let (addresses, areOld) = try newAddresses(log.configurations, snapshot: snapshot)
        let hasBeenWitness = (try? directory.peers())?.incarnation(of: .witnessKey) == incarnation
        if !hasBeenWitness { try checkWitness(incarnation, in: newest) }
        try checkData(incarnation, in: newest, snapshot: snapshot)
        if settings.environment.isWitness { notes += try dropRestoredState(directory) }
        settings.addresses.merge(addresses) { own, _ in own }
        settings.environment.addressesAreOld = areOld
        settings.skippedEntries.formUnion(try directory.skippedEntries())
        notes += begin(directory)
        notes += warnings(incarnation, in: newest).map(Note.warning)
        notes += settings.skippedEntries.sorted { $0.index < $1.index }.map {
            .warning("entry \($0) is skipped, as set with `raft log skip`; every member must skip it")
        }
        if usesFlags, let members, let newest,
            case .contradicts = try GivenMembers(members, log.configurations, snapshot: snapshot)
        {
            notes.append(
                .warning(
                    "--members has no effect: the cluster was restored or recovered, and consists of \(newest.addressList); leave the list out"
                ))
        }
        guard !addresses.isEmpty, !areOld else { return notes }
        let list = addresses.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: ",")
        let name = usesFlags ? "--members" : "members"
        return notes + [
            .notice(
                "\(name) has new addresses that differ from the log: \(list). This node also tries to reach members there. Once they answer, the leader writes the new addresses to the log, and \(name) is no longer needed"
            )
        ]
    }

    private mutating func dropRestoredState(_ directory: DataDirectory) throws(RaftError) -> [Note] {
        do { guard try SnapshotDirectory(directory: directory).dropRestoredState() else { return [] } } catch {
            throw RaftError(error, or: .storage)
        }
        snapshot = try SnapshotDirectory.inspect(path, verifies: false).lazy.compactMap { try? $0.manifest.get() }.first
        return [.notice("removed the restored state from \(path), because a witness holds no data")]
    }

    /// Leaves the mark, and says what a new directory means.
    private func begin(_ directory: DataDirectory) -> [Note] {
        var advice = ""
        do throws(RaftError) {
            try mark.leave()
        } catch {
            advice =
                ". If this directory is ever lost, that will not be noticed, because \(mark.path) could not be written: \(error)"
        }
        guard directory.isNew else { return [] }
        let purpose = origin == .join ? "; waiting to be added to the cluster" : " for a new cluster"
        return [.notice("made a new data directory \(path)\(purpose)\(advice)")]
    }

    /// Checks that a member with data is not started as a witness by mistake. The cluster would record that, and the member
    /// would get no data from then on, not even after another start with its data.
    package func checkWitness(_ incarnation: Incarnation, in newest: ClusterConfiguration?) throws(RaftError) {
        guard settings.environment.isWitness, let newest, newest.isVoter(id), let member = newest.member(id),
            !member.isWitness
        else { return }
        // The incarnation of a sole member is not recorded.
        guard newest.members.count == 1 || (newest.policy.version >= .places && member.incarnation == incarnation)
        else { return }
        throw RaftError(
            .invalidConfiguration,
            "node \(id) is a voter with data, and would keep none as a witness; start it \(usesFlags ? "without --witness" : "with its state machine instead of WitnessMachine"). To make it a witness, remove it, and add it again with an empty data directory"
        )
    }

    /// Checks that the directory of a witness is not started as that of a member with data.
    ///
    /// - Parameter snapshot: the newest one. Of the server's, only that of a witness has no bytes.
    package func checkData(
        _ incarnation: Incarnation, in newest: ClusterConfiguration?, snapshot: SnapshotManifest?
    ) throws(RaftError) {
        let isRecorded = newest?.member(id).map { $0.isWitness && $0.incarnation == incarnation } ?? false
        let lacksState = snapshot?.byteCount == 0 && (starter == .server || snapshot?.unfitnessAsBackup != nil)
        guard !settings.environment.isWitness, isRecorded || lacksState else { return }
        throw RaftError(
            .invalidConfiguration,
            "node \(id) is a witness of this cluster and has no data; start it with \(usesFlags ? "--witness" : "WitnessMachine"), or remove it and add it again with an empty data directory"
        )
    }

    /// What an operator should know when a node starts with these settings on the data of this cluster.
    package func warnings(_ incarnation: Incarnation, in newest: ClusterConfiguration?) -> [String] {
        guard newest?.isRemoved(id, incarnation) == true else { return [] }
        return [
            "node \(id) was removed from the cluster, and this is its old data; stop it, or add it again with an empty data directory"
        ]
    }

    /// Returns the given addresses that differ from those in the log, and whether the given list is the one with which
    /// the cluster was created. Such a list may be old, for example in a unit file.
    ///
    /// - Throws: if the list names neither the current members nor those with which the cluster was created.
    package func newAddresses(
        _ stored: [(id: LogID, payload: [UInt8])], snapshot: SnapshotManifest? = nil
    ) throws(RaftError) -> (addresses: [NodeID: String], areOld: Bool) {
        guard let members else { return ([:], false) }
        // A drill may have the list of production, and would call those members and record their addresses as its own.
        if let generation = snapshot?.bootstrap, Succession.isDrill(generation) { return ([:], true) }
        switch try GivenMembers(members, stored, snapshot: snapshot) {
        case .fits(let addresses, let areOld): return (addresses, areOld)
        case .contradicts(let newest):
            // A restore or a recovery forgets the first list, which a program has in its text, and a service in raft.env.
            if let snapshot, IndexGap.isBefore(snapshot.last.index) { return ([:], true) }
            let fact = "says \(members.addressList), but \(path) holds a cluster of \(newest.addressList)"
            throw RaftError(
                .invalidConfiguration,
                usesFlags
                    ? "--members \(fact); leave the list out: it is needed only for the first start. To change the addresses of all members, list exactly the current members"
                    : "members \(fact). Give the first list or this one. Members come and go by node.membership")
        }
    }
}
