internal import Logging
package import Raft
internal import RaftStorage

/// What a host knows of the others when it begins a backup.
package struct BackupSurvey: Sendable {
    /// The other hosts that answer.
    package var reachable: [NodeID] = []
    /// The host that gives the turns: the lowest id.
    package var coordinator: NodeID
    /// See ``BackupRules/knowAllGroups(without:roll:)``.
    package var roll: [NodeID] = []
    /// The names of the groups, if they are fixed.
    package var layout: [String]?
    /// What a restore of this backup supersedes, if it is asked to.
    package var lineage: [UInt64] = []
}

// Call these on the host's loop.

extension GroupHost {
    package var backupSurvey: BackupSurvey {
        var survey = BackupSurvey(coordinator: id, layout: settings.layout?.names)
        for peer in connections.sortedPeers where peer.isReachable {
            survey.reachable.append(peer.id)
            // 0.3.0 reports no disk, and gives no turns.
            if peer.beat?.disk != nil { survey.coordinator = min(survey.coordinator, peer.id) }
        }
        survey.roll = roll
        let disks = [directory.rawValue] + metHosts.values.compactMap { $0.disks.first?.id }
        survey.lineage = generation.id == 0 ? disks.sorted() : generation.stored
        return survey
    }

    /// The hosts of the restore, or of the last backup for which all have answered, without the retired ones.
    var roll: [NodeID] { memory.roll.filter { address(of: $0) != nil } }

    /// Why a group that no answering host has may still exist. Restored groups have no claims that would tell.
    func doubt(aboutCreating name: String, without silent: [NodeID]) -> String? {
        guard memory[isSaved: name], !silent.isEmpty else { return nil }
        return
            "a backup has had it, and the hosts \(silent) do not answer; start them, or run `raft group forget-host`"
    }

    /// Every group that this host has heard of, with duplicates.
    package var knownNames: [String] {
        Array(replicas.keys) + tombstones.keys + memory.savedNames + memory.deletedNames
            + memory.claimedNames.filter { memory[claim: $0].founding != nil }
    }

    /// The hosts that this one calls.
    package var knownHosts: [NodeID] { connections.peers.keys.sorted() }

    /// Asks all hosts, which wakes no group.
    package func findSource(of name: String, _ done: @escaping @Sendable (BackupRules.Source) -> Void) {
        connections.askAll(.inquire, name) { [id] reports, failures in
            done(BackupRules.source(of: name, for: id, reports, silent: failures.keys.sorted()))
        }
    }

    /// Remembers the groups of a backup, so that the next one notices the loss of all replicas of one.
    ///
    /// - Parameter roll: all hosts, if all have answered.
    package func remember(saved: [String], deleted: [String], roll: [NodeID]?) {
        guard !isStopping else { return }
        for name in saved { memory[isSaved: name] = replicas[name] == nil && tombstones[name] == nil }
        for name in deleted { memory[isSaved: name] = false }
        if let roll { memory.roll = roll }
    }

    // MARK: Other generations

    /// Can be read on any thread.
    package var generation: HostGeneration { publishedGeneration.withLock { $0 } }
    package var clusterGeneration: ClusterGeneration { generation.of(directory) }

    func heard(of other: HostGeneration, from host: NodeID, mayJoin: Bool) -> Bool {
        guard !isStopping else { return false }
        if other.supersedes(generation, on: directory) {
            onSuperseded.take()?(host)
            return false
        }
        guard mayJoin, other.id > generation.id, changing.isEmpty, !memory.isFounding, knownNames.isEmpty else {
            return false
        }
        logger.notice("this empty host joins generation \(String(other.id, radix: 16)) of host \(host)")
        // The note precedes the records of every replica in the log.
        memory.makeDurable()
        memory.generation = other
        publishGeneration()
        return true
    }

    func publishGeneration() {
        let generation = memory.generation
        connections.beat.generation = generation
        publishedGeneration.withLock { $0 = generation }
    }
}
