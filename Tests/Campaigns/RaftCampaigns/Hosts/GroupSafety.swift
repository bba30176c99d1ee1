internal import Raft
internal import RaftGroups
internal import RaftStorage

/// Runs a ``SafetyChecker`` for each generation of each group, on the writes, snapshots, messages and status of its replicas.
///
/// It leaves out the checks of timers, because groups rest.
final class GroupSafety: @unchecked Sendable {
    // @unchecked: a simulation runs on one thread.
    private final class Generation {
        let checker: SafetyChecker
        /// The newest replica on each host.
        var replicas: [NodeID: Incarnation] = [:]

        init(_ checker: SafetyChecker) { self.checker = checker }
    }

    private final class Replica {
        let name: String
        let host: NodeID
        /// Nil while it is empty, and may yet join any group of its name.
        var checker: SafetyChecker?
        /// What has happened to it until then.
        var unreported: [(SafetyChecker) -> Void] = []
        /// Given to the log, and not yet durable.
        var underWay: [LogOperation] = []
        var statusVersion: UInt64 = 0

        init(_ name: String, on host: NodeID) { (self.name, self.host) = (name, host) }
    }

    /// The indexes that a recovery skips: more than a group writes in a run.
    static let gap: UInt64 = 3000

    private unowned let world: HostSimulation
    private var generations: [UInt64: Generation] = [:]
    private var replicas: [Incarnation: Replica] = [:]

    init(_ world: HostSimulation) { self.world = world }

    /// Returns the hooks with which the host must start.
    func observe(_ host: GroupHost<Chain>) -> HostHooks<Chain> {
        var hooks = HostHooks<Chain>()
        hooks.observer = { [unowned self, id = host.id] in try starting($0, on: id, $1, $2) }
        hooks.recoveryGap = Self.gap
        hooks.onRecovery = { [unowned self] in recovering($0) }
        host.log.observer = { [unowned self, id = host.id] incarnation, operation, isDurable in
            guard let replica = replicas[incarnation] else { return }
            guard isDurable else { return replica.underWay.append(operation) }
            replica.underWay = []
            report(of: incarnation) { $0.wrote([operation], on: id) }
        }
        return hooks
    }

    private func report(of incarnation: Incarnation, _ event: @escaping (SafetyChecker) -> Void) {
        if let checker = checker(of: incarnation) {
            event(checker)
        } else {
            replicas[incarnation]?.unreported.append(event)
        }
    }

    private func checker(of incarnation: Incarnation) -> SafetyChecker? {
        guard let replica = replicas[incarnation] else { return nil }
        if let checker = replica.checker { return checker }
        guard let group = world.host(replica.host).host?.group(replica.name), group.incarnation == incarnation,
            let id = group.node.clusterGenerationID
        else { return nil }
        let tally = MarkTally(seed: world.seed, isArmed: false)
        let generation =
            generations[id]
            ?? Generation(SafetyChecker(voters: world.hosts.map(\.id), limits: world.template, tally: tally))
        generations[id] = generation
        if let replaced = generation.replicas.updateValue(incarnation, forKey: replica.host) {
            replicas[replaced] = nil
            generation.checker.beganAnew(replica.host)
        }
        for event in replica.unreported { event(generation.checker) }
        (replica.checker, replica.unreported) = (generation.checker, [])
        return generation.checker
    }

    private func starting(_ name: String, on host: NodeID, _ store: ReplicaStore, _ snapshots: SnapshotDirectory) throws
        -> any SnapshotStore
    {
        let log = try store.open()
        let (replica, entries) = (replicas[log.incarnation] ?? Replica(name, on: host), try store.entries(of: log))
        replicas[log.incarnation] = replica
        report(of: log.incarnation) { [torn = replica.underWay] in
            $0.crashed(host, during: torn)
            $0.recovered(log, entries, on: host)
        }
        (replica.underWay, replica.statusVersion) = ([], 0)
        return ObservedSnapshotStore(snapshots, node: host) { [unowned self] in report(of: log.incarnation, $0) }
    }

    private func recovering(_ plan: RecoveryPlan) {
        guard let old = checker(of: plan.survivor.incarnation) else {
            return world.fail("H8", "host \(plan.survivor.node) recovers from a replica that has never run")
        }
        let spares = world.hosts.map(\.id).filter { $0 != plan.survivor.node }
        generations[plan.mark] = Generation(SafetyChecker(after: old, plan, spares: spares))
    }

    func sent(_ message: HostMessage, by hello: Hello, to receiver: NodeID) {
        guard let checker = checker(of: hello.incarnation) else { return }
        if case .request(_, let request) = message { checker.sending(request) }
        if case .reply(_, let reply) = message { checker.replying(reply, from: hello.node, to: receiver) }
    }

    /// Call it after each event of a host.
    func look(at host: SimulatedHost) {
        var failures: [(name: String, violation: Violation)] = []
        for group in (host.host?.allGroups ?? [:]).values {
            guard let replica = replicas[group.incarnation],
                let checker = replica.checker ?? checker(of: group.incarnation)
            else { continue }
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
