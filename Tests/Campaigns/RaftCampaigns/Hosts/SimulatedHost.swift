internal import Raft
internal import RaftGroups

/// A machine of a ``HostSimulation``, whose groups are chains.
typealias SimulatedHost = SimulatedMachine<Chain, HostSimulation>

extension SimulatedHost {
    /// - Parameter hooks: replace those of the safety checks.
    func start(_ hooks: HostHooks<Chain>? = nil) {
        guard lifetime == nil else { return }
        var settings = world.settings
        settings.zone = world.zone(of: id)
        boot(settings, hosts: world.addresses, machine: { [unowned self] in machine(of: $0) })
        if let host { host.start(hooks ?? world.safety?.observe(host) ?? HostHooks()) {} }
    }

    private func machine(of group: String) -> sending Chain {
        var chain = Chain()
        chain.report = { [unowned self] command, count, hash in
            if failingGroups.contains(group) { throw RaftError(.stateMachine, "a fault makes the state machine fail") }
            if world.hasOneHistoryPerName { world.checker.applied(command, count, hash, in: group, on: id) }
        }
        return chain
    }
}
