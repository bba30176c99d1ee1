package import Raft
package import RaftStorage

/// Creates the directory of one new host from a backup of all groups. Every host reaches the same plan by itself.
package struct HostRestore {
    package var generation: HostGeneration
    private let backup: HostBackup
    private let cluster: String
    private let hosts: ClusterConfiguration
    private let attempt: UInt64
    private let indexFloor: UInt64

    package init(
        _ backup: HostBackup, cluster: String, hosts: ClusterConfiguration, attempt: UInt64, _ succession: Succession
    ) {
        (self.backup, self.cluster, self.hosts) = (backup, cluster, hosts)
        (self.attempt, indexFloor) = (attempt, succession.indexFloor)
        let named = succession.others.sorted() + (succession.supersedesSource ? backup.lineage : [])
        var next = succession.successor(inheriting: named, attempt: attempt, isPending: hosts.voters.count > 1)
        var origin = backup.file.manifest.encoded + Array(cluster.utf8) + [0] + hosts.encoded
        for number in [attempt, indexFloor] + next.sharedRecords { origin.put(number) }
        let rank = min((backup.file.manifest.bootstrap ?? 0) >> 48 + min(max(attempt, 1), 100), 0x7FFF)
        next.id = HostGeneration.id(rank: rank, origin: origin, isDrill: succession.isDrill)
        generation = HostGeneration(next)
    }

    /// Returns the number of groups that the host has got.
    package func apply(
        for host: NodeID, into path: String, fileSystem: any StorageFileSystem = POSIXFileSystem(),
        using generator: inout some RandomNumberGenerator
    ) throws(RaftError) -> Int {
        func draw() -> Incarnation { Incarnation(rawValue: .random(in: 1...UInt64.max, using: &generator)) }
        var (contents, elsewhere, succession) = (RestoredHost(), [String](), Succession(supersedesSource: false))
        succession.indexFloor = indexFloor
        let placed = BackupRules.place(
            backup.groups.map { $0.snapshot.manifest.configuration.voterSets.last ?? [] }, on: hosts.voters)
        for ((name, snapshot), voters) in zip(backup.groups, placed) {
            if let fault = FoundingRules.fault(ofName: name) { throw fault }
            guard voters.contains(host) else {
                elsewhere.append(name)
                continue
            }
            // With the backup's id, because an idle group has the same snapshot in many backups.
            let plan = try RestorePlan(
                of: snapshot.manifest, cluster: "\(cluster)/\(name) \(backup.file.manifest.id)", node: host,
                members: ClusterConfiguration(voters: hosts.members.filter { voters.contains($0.id) }),
                incarnation: draw(), attempt: attempt, succession)
            contents.replicas.append((name, plan, snapshot))
        }
        contents.isOfDrill = generation.isDrill
        contents.revocations = try backup.file.revocations()
        contents.deleted = backup.deleted
        contents.notes = HostMemory.notes(restoring: generation, saved: elsewhere, on: hosts)
        try contents.write(to: path, cluster: cluster, host: host, incarnation: draw(), fileSystem: fileSystem)
        return contents.replicas.count
    }
}
