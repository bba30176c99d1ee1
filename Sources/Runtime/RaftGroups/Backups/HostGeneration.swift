package import Raft

/// Tells the hosts of a restore from those before it, and from those of another restore.
///
/// Hosts of different generations do not talk. The generations of groups would not suffice: an old host could bring back a
/// group that the backup lacks, take a replica, or pass for the new host with its id.
package struct HostGeneration: Hashable, Sendable {
    /// 0 for hosts that were never restored. The upper 16 bits grow with each restore, and the others are a hash. It changes
    /// once, at the ``FirstMeeting``.
    package var id: UInt64
    /// The generations whose hosts stop when they meet this one. Hosts that were never restored are named by their
    /// ``HostBeat/service`` and by the ids of their directories, because every new cluster has generation 0.
    package var superseded: [UInt64]
    /// As in ``ClusterGeneration``.
    package var attempt: UInt32
    package var time: UInt64?
    package var isPending = false

    package init(id: UInt64 = 0, attempt: UInt32 = 1, superseded: [UInt64] = []) {
        self.id = id
        self.attempt = attempt
        self.superseded = Array(superseded.prefix(ClusterConfiguration.maximumMemberCount))
    }

    package init(_ generation: ClusterGeneration) {
        self.init(id: generation.id, attempt: generation.attempt, superseded: generation.superseded)
        time = generation.time
        isPending = generation.isPending
    }

    package var isDrill: Bool { Succession.isDrill(id) }

    /// What a host without data announces until it has joined a drill. With 0, production would take it for one of its own.
    /// The id is lower than that of every restore, and is never stored.
    static var awaitingDrill: HostGeneration {
        var succession = Succession(supersedesSource: false)
        succession.isDrill = true
        return HostGeneration(id: succession.generation(from: 0))
    }

    /// The id of a restore with this rank, which is the same on all hosts that have the same `origin`.
    static func id(rank: UInt64, origin: [UInt8], isDrill: Bool) -> UInt64 {
        let hash = origin.reduce(UInt64.zero) { mixed, byte in
            var step = RandomSource(seed: mixed ^ UInt64(byte))
            return step.next()
        }
        var succession = Succession(supersedesSource: false)
        succession.isDrill = isDrill
        return succession.generation(from: rank << 48 | hash >> 16)
    }

    /// Reads the stored form.
    init(id: UInt64, records: [UInt64]) { self.init(ClusterGeneration(id: id, records: records)) }

    /// The id and the records, as a host's log and its backups store them. The log has other notes for what is pending.
    var stored: [UInt64] { [id] + shared.sharedRecords }

    /// The same generation, in the form that hosts share with nodes and clients.
    package var shared: ClusterGeneration {
        var generation = ClusterGeneration(id: id, attempt: attempt, superseded: superseded)
        generation.time = time
        generation.isPending = isPending
        return generation
    }

    /// The generation of a host that has this name as long as it was never restored.
    func named(_ name: UInt64) -> ClusterGeneration {
        var generation = shared
        if id == 0 { generation.id = name }
        return generation
    }

    /// Whether a host of an earlier generation must stop.
    func supersedes(_ earlier: HostGeneration, named names: [UInt64]) -> Bool {
        names.contains { shared.supersedes(earlier.named($0)) }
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
        if isPending {
            return other == id
                ? "host \(host) is restored too; the hosts begin once all of them run"
                : "host \(host) is not of the restore for which this host waits. Restore it with the same file and options; or, to join its service, start this host empty with --join"
        }
        return
            "host \(host) has generation \(String(other, radix: 16)), not \(String(id, radix: 16)): a restore lies between them. Stop the hosts from before it, and restore all others with the same file and options"
    }
}
