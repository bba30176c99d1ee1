internal import Raft

/// Tells a backup which groups exist and where, and remembers in the host's notes which groups the last one had.
struct HostBackups<Machine: StateMachine>: HostPart {
    let context: HostContext
    private let replicas: ReplicaManager<Machine>
    private let directory: HostDirectory<Machine>

    init(_ context: HostContext, replicas: ReplicaManager<Machine>, directory: HostDirectory<Machine>) {
        self.context = context
        self.replicas = replicas
        self.directory = directory
    }

    var knownNames: [String] { replicas.knownNames }

    var survey: BackupSurvey {
        var survey = BackupSurvey(coordinator: id, layout: settings.layout?.names)
        for peer in connections.sortedPeers where peer.isReachable {
            survey.reachable.append(peer.id)
            // A host without a directory gives no turns.
            if peer.beat?.disk != nil { survey.coordinator = min(survey.coordinator, peer.id) }
        }
        survey.roll = roll
        let service = context.service.map { [$0] } ?? []
        // A host of 0.8.0 knows only its directory.
        let disks = ([context.disk.rawValue] + directory.metDisks).filter { !service.contains($0) }
        let generation = context.generation
        survey.lineage = generation.id == 0 ? service + disks.sorted() : generation.stored
        return survey
    }

    /// The hosts of the restore, or of the last backup for which all have answered, without the retired ones.
    var roll: [NodeID] { memory.roll.filter { connections.address(of: $0) != nil } }

    /// Why a group that no answering host has may still exist. Restored groups have no claims that would tell.
    func doubt(aboutCreating name: String, without silent: [NodeID]) -> String? {
        guard memory[isSaved: name], !silent.isEmpty else { return nil }
        return
            "a backup has had it, and the hosts \(silent) do not answer; start them, or run `raft group forget-host`"
    }

    func findSource(of name: String, _ done: @escaping @Sendable (BackupRules.Source) -> Void) {
        connections.askAll(.inquire, name) { [id] reports, failures in
            done(BackupRules.source(of: name, for: id, reports, silent: failures.keys.sorted()))
        }
    }

    func remember(saved: [String], deleted: [String], roll: [NodeID]?) {
        guard !phase.isStopping else { return }
        for name in saved { memory[isSaved: name] = replicas.isUnknown(name) }
        for name in deleted { memory[isSaved: name] = false }
        if let roll { memory.roll = roll }
    }
}
