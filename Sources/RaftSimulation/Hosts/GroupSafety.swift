internal import Raft
internal import RaftGroups
internal import RaftStorage

/// Runs a ``SafetyChecker`` for each group, on the writes, snapshots, messages and status of its replicas.
///
/// It leaves out the checks of timers, because groups rest. A group is checked until it is recovered: the checker keeps a
/// place for every index, and a recovery skips 2^40 of them.
final class GroupSafety {
    private final class Replica {
        let name: String
        let host: NodeID
        /// Given to the log, and not yet durable.
        var underWay: [LogOperation] = []
        var statusVersion: UInt64 = 0

        init(_ name: String, on host: NodeID) { (self.name, self.host) = (name, host) }
    }

    private unowned let world: HostSimulation
    private var checkers: [String: SafetyChecker] = [:]
    /// The newest replica of each group on each host.
    private var replicas: [Incarnation: Replica] = [:]

    init(_ world: HostSimulation) { self.world = world }

    func begin(_ name: String) {
        checkers[name] = SafetyChecker(
            voters: world.hosts.map(\.id), limits: world.template, tally: MarkTally(seed: world.seed, isArmed: false))
    }

    func end(_ name: String) { checkers[name] = nil }

    /// Call it before the host starts.
    func observe(_ host: GroupHost<Chain>) {
        host.observer = { [unowned self, id = host.id] in try starting($0, on: id, $1, $2) }
        host.log.observer = { [unowned self] incarnation, operation, isDurable in
            guard let replica = replicas[incarnation] else { return }
            guard isDurable else { return replica.underWay.append(operation) }
            replica.underWay = []
            checkers[replica.name]?.wrote([operation], on: replica.host)
        }
    }

    private func starting(_ name: String, on host: NodeID, _ store: ReplicaStore, _ snapshots: SnapshotDirectory) throws
        -> any SnapshotStore
    {
        guard let checker = checkers[name] else { return snapshots }
        let log = try store.open()
        if let earlier = replicas[log.incarnation] {
            checker.crashed(host, during: earlier.underWay)
        } else if let replaced = replicas.first(where: { $0.value.name == name && $0.value.host == host }) {
            replicas[replaced.key] = nil
            checker.beganAnew(host)
        }
        replicas[log.incarnation] = Replica(name, on: host)
        checker.recovered(log, try store.entries(of: log), on: host)
        return ObservedSnapshotStore(snapshots, node: host, checker: checker)
    }

    func sent(_ message: HostMessage, in name: String, from sender: NodeID, to receiver: NodeID) {
        if case .request(_, let request) = message { checkers[name]?.sending(request) }
        if case .reply(_, let reply) = message { checkers[name]?.replying(reply, from: sender, to: receiver) }
    }

    /// Call it after each event of a host.
    func look(at host: SimulatedHost) {
        var failures: [(name: String, violation: Violation)] = []
        for group in (host.host?.allGroups ?? [:]).values {
            guard let replica = replicas[group.incarnation], let checker = checkers[replica.name] else { continue }
            _ = group.node.withStatus(after: &replica.statusVersion) { status in
                // H4 judges a replica that stops. Writes may wait in the host's queue, unseen.
                if status.role != .stopped { checker.look(at: status, isWriting: true, pausedUntil: 0) }
            }
            if checker.hasFailed, let violation = checker.violation { failures.append((replica.name, violation)) }
        }
        if let (name, violation) = failures.min(by: { $0.name < $1.name }) {
            world.fail(violation.invariant, "group \(name): \(violation.text)")
        }
    }
}
