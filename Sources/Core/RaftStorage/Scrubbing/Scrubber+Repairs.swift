internal import Raft

// The state machine is the good source for segments and snapshots. A damaged file goes only after a snapshot that
// replaces it has been read back.

/// The repairs that a ``Scrubber`` has begun.
struct Repairs {
    var logDamage: LogDamage?
    var damagedSnapshots: [SnapshotScan] = []
    /// Replacements that are being read back, without pauses.
    var unverified: [SnapshotScan] = []
    /// The paths of those that were intact, since the last damage was found.
    var verified: Set<String> = []
    /// The members whose requested snapshot has not ended.
    let building = Locked<Set<Incarnation>>([])
    /// Since when leaders have not committed the entries of a damaged segment.
    var uncommittedSince: [Incarnation: Instant] = [:]
}

extension Scrubber {
    /// A leader cannot commit an entry that it cannot read, and then must make way for another.
    private static let commitPatience = Duration.seconds(60)

    func noteLogDamage() {
        let damage = log.damage
        if repairs.logDamage == nil, let damage {
            (repairs.verified, repairs.uncommittedSince) = ([], [:])
            noteFound(damage.error.finding)
        } else if damage == nil, let known = repairs.logDamage {
            noteRepaired("removed the segments through \(log.directory.logPath)/\(Segment.name(of: known.segment))")
        }
        repairs.logDamage = damage
    }

    func noteSnapshot(_ scan: SnapshotScan) {
        guard let damage = scan.damage, !isDamaged(scan) else { return }
        repairs.verified = []
        repairs.damagedSnapshots.append(scan)
        noteFound(damage.message)
        members()[scan.owner]?.node?.replaceSnapshot(scan.manifest.id, because: damage)
    }

    func noteReplacement(_ scan: SnapshotScan) {
        if scan.isIntact { repairs.verified.insert(scan.path) } else { noteSnapshot(scan) }
    }

    private func isDamaged(_ scan: SnapshotScan) -> Bool { repairs.damagedSnapshots.contains { $0.path == scan.path } }

    /// Takes each repair one step further.
    func repair(logThrough needs: [Incarnation: LogIndex], at now: Instant) {
        guard !needs.isEmpty || !repairs.damagedSnapshots.isEmpty else { return }
        let members = members()
        for (owner, index) in needs.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            if let member = members[owner] { purge(member, owner, through: index, at: now) }
        }
        for scan in repairs.damagedSnapshots {
            // A replica that has left the host needs no replacement.
            if let member = members[scan.owner] {
                guard hasVerifiedSnapshot(member, scan.owner, through: scan.manifest.last.index) else { continue }
                do { try scan.store.remove(scan.manifest) } catch {
                    noteDelay(error)
                    continue
                }
            }
            repairs.damagedSnapshots.removeAll { $0.path == scan.path }
            noteRepaired("replaced \(scan.path)")
        }
    }

    private func purge(_ member: Member, _ owner: Incarnation, through index: LogIndex, at now: Instant) {
        guard let node = member.node, let damage = repairs.logDamage else { return }
        func stop(_ reason: String) {
            let id = log.directory.identity.node
            let finding = "\(damage.error.finding); \(reason)"
            guard shared != nil else { return node.stop(forDamage: .damaged(finding, remark: "").asLoss) }
            node.stop(forDamage: RaftError(.lostEntries, "\(finding). Run `raft group replace-host \(id) \(id)`."))
        }
        guard node.makesSnapshots else { return stop("the state machine makes no snapshot that could replace it") }
        let status = node.status
        let since = repairs.uncommittedSince[owner] ?? now
        repairs.uncommittedSince[owner] = status.role == .leader && status.commitIndex < index ? since : nil
        if repairs.uncommittedSince[owner] != nil, now - since >= Self.commitPatience {
            return stop("this leader cannot commit the entries through \(index)")
        }
        if hasVerifiedSnapshot(member, owner, through: index) { node.purgeDamagedLog(through: index) }
    }

    /// If the answer is no, has such a snapshot built or read back.
    private func hasVerifiedSnapshot(_ member: Member, _ owner: Incarnation, through index: LogIndex) -> Bool {
        guard let node = member.node, case let status = node.status, status.role != .stopped else { return false }
        guard let newest = status.snapshot, newest.last.index >= index else {
            if status.lastApplied >= index, repairs.building.withLock({ $0.insert(owner).inserted }) {
                node.triggerSnapshot { [building = repairs.building] _ in building.withLock { _ = $0.remove(owner) } }
            }
            return false
        }
        guard let manifest = member.snapshots.current.first(where: { $0.id == newest.id }) else { return false }
        let scan = SnapshotScan(of: manifest, in: member.snapshots, owner: owner)
        if repairs.verified.contains(scan.path) { return true }
        if !isDamaged(scan), !repairs.unverified.contains(where: { $0.path == scan.path }) {
            repairs.unverified.append(scan)
        }
        return false
    }
}
