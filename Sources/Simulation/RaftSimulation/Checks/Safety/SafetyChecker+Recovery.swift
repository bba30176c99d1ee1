package import Raft

extension SafetyChecker {
    /// Creates the checker of a cluster that was made by a recovery (``RecoveryPlan``).
    ///
    /// The history of the new cluster is the log on the survivor's disk, which is committed as a whole, followed by the
    /// entry with the new members. The indices between them are skipped and count as entries that no node has. Entries
    /// that only the lost nodes had are gone. Terms, votes and incarnations of the old cluster do not apply to the new
    /// one.
    ///
    /// Nodes that stay in the old cluster are checked by the old checker as long as they run.
    ///
    /// - Parameter spares: The nodes that belong to no cluster yet.
    package convenience init(after old: SafetyChecker, _ plan: RecoveryPlan, spares: [NodeID]) {
        let node = plan.survivor.node
        old.survived(through: plan.survivor.last, on: node)
        self.init(voters: [node], spares: spares, limits: old.limits, tally: old.tally)
        ownLimits = old.ownLimits
        (witnesses, namedZones) = (old.witnesses, old.namedZones)
        watchTime(old.now)
        mirrors[node]!.hardState = plan.hardState
        committed = old.mirrors[node]!.ids.map { id in (id, old.mirrors[node]!.prefix(at: id.index)!) }
        let last = committed.last?.prefix ?? 0
        for index in plan.survivor.last.index.rawValue + 1..<plan.id.index.rawValue {
            committed.append((LogID(term: plan.id.term, index: LogIndex(index)), last))
        }
        var builder = EntryBatch.Builder(first: plan.id.index, term: plan.id.term)
        builder.append(.configuration, plan.configuration.encoded)
        if let entry = builder.finish()?[0] {
            committed.append((plan.id, Self.extend(committed.last?.prefix ?? 0, by: entry)))
        }
        committedBy = committed.map(\.id.term)
        committedAt = committed.map { _ in 0 }
        committedMembers = plan.id
        for (id, prefix) in committed {
            known[id] = prefix
            configurations[id] = old.configurations[id]
            // The lost nodes may have applied a different entry at this index.
            let position = Int(id.index.rawValue) - 1
            guard position < old.committed.count, old.committed[position].prefix == prefix,
                let command = old.applied[id.index]
            else { continue }
            applied[id.index] = command
            appliedSerials[command.serial] = id.index
        }
        configurations[plan.id] = plan.configuration
        refusedSerials = old.refusedSerials
    }

    /// Adds what has reached the disk of the write during which a node crashed last. The end of its log shows how much
    /// that is. If the node crashed after it had stored a snapshot but before its log was reset, the log begins there.
    private func survived(through last: LogID, on node: NodeID) {
        let mirror = mirrors[node]!
        for operation in mirror.torn where mirror.ids.last != last {
            if case .append(let batch) = operation {
                if let survivors = batch.prefix(through: last.index) { wrote([.append(survivors)], on: node) }
            } else {
                wrote([operation], on: node)
            }
        }
        guard mirror.ids.last != last, let entries = history(through: last) else { return }
        mirror.entries = entries
        mirror.configurations = history(of: configurations, through: last)
    }

    /// Records a command that is applied to create the state of the new cluster. It was either applied before, or
    /// counts as committed from this moment on.
    func tookOver(_ serial: UInt64, at id: LogID, state: UInt64) {
        guard applied[id.index] == nil else { return }
        applied[id.index] = (serial, state)
        appliedSerials[serial] = id.index
    }
}
