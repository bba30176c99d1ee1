internal import Raft

/// Decides when the hosts of a restore begin. Until then they exchange only their first beats, and elect no leader.
///
/// The rule that a group's first election needs all its voters would not suffice. If the restore were repeated on some hosts, the
/// groups that lie on those alone would go back to the backup, beside the others.
///
/// Why it is safe: the final id is a hash of the directories of all hosts, and each restore of a host makes a new directory. So
/// two hosts have the same id only if neither was restored again since the other has heard it.
struct FirstMeeting {
    /// What a host of the restore says about itself.
    struct Host {
        let disk: UInt64
        let generation: HostGeneration
    }

    /// The pending generation of this host.
    let own: HostGeneration
    /// The hosts of the restore, sorted.
    let listed: [NodeID]
    /// The hosts that are connected, and this one.
    let present: [NodeID: Host]

    /// The hosts that are not known to wait for the same restore.
    var missing: [NodeID] { listed.filter { present[$0]?.generation.id != own.id } }

    /// The generation with which this host begins; nil if it must wait.
    var outcome: HostGeneration? {
        let hosts = listed.compactMap { present[$0] }
        guard hosts.count == listed.count else { return nil }
        var origin: [UInt8] = []
        for number in [own.id] + hosts.map(\.disk) { origin.put(number) }
        let id = HostGeneration.id(rank: own.id >> 48, origin: origin, isDrill: own.isDrill)
        // A host that has begun already must have counted on the same directories.
        guard hosts.allSatisfy({ $0.generation.id == own.id || $0.generation.id == id }) else { return nil }
        var generation = own.shared
        generation.time = hosts.compactMap(\.generation.time).max()
        generation.begin(as: id)
        return HostGeneration(generation)
    }
}
