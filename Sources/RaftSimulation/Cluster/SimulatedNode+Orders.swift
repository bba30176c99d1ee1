package import Raft

// Actions of an operator.

extension SimulatedNode {
    /// Restarts a node with an empty directory, so that it can join again. Returns false, and does nothing, unless its
    /// removal is committed.
    func beginAnew() -> Bool {
        guard checker.isRemoved(id) else { return false }
        crash(losingPower: false)
        fileSystem.loseEverything()
        loseGuestState()
        members = nil
        powerFailure = nil
        checker.beganAnew(id)
        start()
        return true
    }

    /// Replaces an older release by the current one, which runs from the next start on.
    func update() {
        guard settings.environment.supportedVersion != .newest else { return }
        crash(losingPower: false)
        settings.environment.supportedVersion = .newest
        settings.applicationVersion = 1
        checker.ownLimits[id] = settings
        checker.messages?.olderNodes.remove(id)
    }

    /// Replaces the node by a new one with the same id and an empty disk, in the cluster of this checker.
    func join(_ checker: SafetyChecker) {
        crash(losingPower: false)
        fileSystem.loseEverything()
        members = nil
        powerFailure = nil
        isRotten = false
        joins(checker)
    }

    /// Copies the data directory of another node to this node's disk. Returns the path of the copy.
    func copyData(of other: SimulatedNode) throws -> String {
        var place = "/copy-of-\(other.id)"
        // A recovery that was refused has left its copies.
        while try fileSystem.kind(of: place) != nil { place += "-again" }
        for directory in ["", "/log", "/snapshots"] { try fileSystem.makeDirectory(place + directory) }
        for (path, bytes) in other.fileSystem.snapshot().sorted(by: { $0.key < $1.key })
        where path.hasPrefix(other.path + "/") {
            fileSystem.setContents(of: place + path.dropFirst(other.path.count), to: bytes)
        }
        return place
    }

    func ask(_ request: MembershipRequest, guardedBy guarding: MemberGuard = .nothing) {
        change(.membership(request), guardedBy: guarding)
    }

    /// Asks for a change of the members, or of what the configuration says about places.
    package func change(_ request: ConfigurationRequest, guardedBy guarding: MemberGuard = .nothing) {
        guard let node else { return }
        let status = node.status
        let seen: LogID? =
            switch guarding {
            case .nothing: nil
            case .present: status.configurationID
            case .past: configurations.earlier
            }
        let isOutdated = seen.map { checker.isOutdated($0, status) } ?? false
        let count = checker.committed.count
        checker.asked(request)
        node.change(request, ifUnchangedSince: seen, timeout: .seconds(3)) {
            [checker, id, scheduler, lifetime] result in
            guard case .success = result else { return }
            // Wait until the checker has seen the entries that this step has committed.
            scheduler.schedule(after: 0, lifetime: lifetime) { checker.checkDone(request, since: count, by: id) }
            if isOutdated {
                checker.fail(
                    "I12",
                    "leader \(id) accepted a change for configuration \(seen!), although another one was in force: \(request)"
                )
            }
        }
    }

    func hangMachine(nanoseconds: Int64) { if isUp { loops[2].hang(nanoseconds: nanoseconds) } }
    func hangReads(nanoseconds: Int64) { if isUp { loops[3].hang(nanoseconds: nanoseconds) } }

    func crash(atInstallDamaging place: (perMille: Int, bit: Int)) {
        guard isUp, snapshots != nil else { return }
        _ = snapshots?.takeReceived()
        crashAtInstall = place
        // From this moment on the snapshot counts as damaged, even if it arrives later.
        isRotten = true
        checker.rotted(id)
    }

    func endBeforeInstall(_ place: (perMille: Int, bit: Int)) {
        checker.reached(.crashBeforeInstall)
        crash(losingPower: false)
        rot(Self.newestSnapshot, perMille: place.perMille, bit: place.bit)
        start()
    }
}
