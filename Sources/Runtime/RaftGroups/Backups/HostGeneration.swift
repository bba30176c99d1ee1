package import Raft

/// Tells the hosts of a restore from those before it, and from those of another restore.
///
/// Hosts of different generations do not talk. The generations of groups would not suffice: an old host could bring back a
/// group that the backup lacks, take a replica, or pass for the new host with its id.
package struct HostGeneration: Hashable, Sendable {
    /// 0 for hosts that were never restored. The upper 16 bits grow with each restore, and the others are a hash.
    package var id: UInt64
    /// The generations whose hosts stop when they meet this one. Hosts that were never restored are named by the ids of their
    /// directories, because every new cluster has generation 0.
    package var superseded: [UInt64]
    /// As in ``ClusterGeneration/attempt``.
    package var attempt: UInt32

    package init(id: UInt64 = 0, attempt: UInt32 = 1, superseded: [UInt64] = []) {
        self.id = id
        self.attempt = attempt
        self.superseded = Array(superseded.prefix(ClusterConfiguration.maximumMemberCount))
    }

    package var isDrill: Bool { Succession.isDrill(id) }

    /// What a host without data announces until it has joined a drill. With 0, production would take it for one of its own.
    /// The id is lower than that of every restore, and is never stored.
    static var awaitingDrill: HostGeneration {
        var succession = Succession(supersedesSource: false)
        succession.isDrill = true
        return HostGeneration(id: succession.generation(from: 0))
    }

    /// Reads the stored form.
    init(id: UInt64, records: [UInt64]) {
        let stored = ClusterGeneration(id: id, records: records)
        self.init(id: id, attempt: stored.attempt, superseded: stored.superseded)
    }

    /// The id and the records, as a host's log and its backups store them.
    var stored: [UInt64] { [id] + generation(id: id).records }

    private func generation(id: UInt64) -> ClusterGeneration {
        ClusterGeneration(id: id, attempt: attempt, superseded: superseded)
    }

    /// The generation of the host with this directory.
    func of(_ directory: Incarnation) -> ClusterGeneration {
        generation(id: id == 0 ? directory.rawValue : id)
    }

    /// Whether a host of an earlier generation must stop.
    func supersedes(_ earlier: HostGeneration, on directory: Incarnation) -> Bool {
        generation(id: id).supersedes(earlier.of(directory))
    }

    /// The numbers of this generation's backups, which tell them from others in a folder even if they are encrypted.
    package var backupIndexes: ClosedRange<LogIndex> { LogIndex(id & ~0xFFFF_FFFF | 1)...LogIndex(id | 0xFFFF_FFFF) }

    /// Why this host has nothing to do with one of another generation.
    package func refusal(of other: UInt64, on host: NodeID) -> String {
        if id == Self.awaitingDrill.id || other == Self.awaitingDrill.id {
            let waiting = other == Self.awaitingDrill.id ? "host \(host)" : "this host"
            return
                "\(waiting) waits to join a drill; it needs --join-drill (joinsDrill), and a list with only hosts of the drill"
        }
        if isDrill != Succession.isDrill(other) {
            return isDrill
                ? "host \(host) is not of this drill; an empty host joins it only with --join-drill (joinsDrill)"
                : "host \(host) belongs to a drill, and is ignored; an empty host joins it only with --join-drill (joinsDrill)"
        }
        return
            "host \(host) has generation \(String(other, radix: 16)), not \(String(id, radix: 16)): a restore lies between them. Stop the hosts from before it, and restore all others with the same file and options"
    }
}
