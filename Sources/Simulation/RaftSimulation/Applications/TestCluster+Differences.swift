internal import Raft

// The nodes find differences that the `DeterminismChecker` does not look for, such as those between two releases.

extension TestCluster {
    /// Notes the first member that is closed, unless the test has declared the difference.
    func checkClosedMembers() throws {
        // A repair takes at least a heartbeat, and looking after each step would slow every test.
        let time = simulation.scheduler.now
        guard determinism.failure == nil, time - closureCheckedAt >= settings.heartbeatInterval / 4 else { return }
        closureCheckedAt = time
        var closed: [NodeID: StateDifference] = [:]
        for (id, member) in guest.members {
            if let difference = member.node.withStatus({ $0.difference }) { closed[id] = difference }
        }
        guard let id = closed.keys.min(), let difference = closed[id] else { return }
        guard !settings.acceptsChangedReplay else { return determinism.closedMembers.formUnion(closed.keys) }
        let place = try awaitDifferingField().map { "; the states differed \($0)" } ?? ""
        let advice =
            guest.upgrade == nil
            ? "`apply` must not use Date(), UUID(), random numbers or the order of a set or dictionary"
            : "Use requiredVersion or context.version for what is new"
        let gap =
            guest.upgrade == nil && !comparesEveryEntry ? "; set comparesEveryEntry to find the first command" : ""
        closure = RaftError(.stateMachine, "node \(id) \(difference.text)\(place)\(gap). \(advice)")
    }

    /// Only the repair finds the field. Nil if there is no repair, or only the answers have differed.
    private func awaitDifferingField() throws -> String? {
        var isOver = false
        simulation.scheduler.schedule(after: Duration.seconds(5).nanoseconds) { isOver = true }
        while !isOver {
            try simulation.step()
            let fields = guest.members.values.compactMap { member in member.node.withStatus { $0.differingField } }
            if let field = fields.min() { return field }
        }
        return nil
    }
}
