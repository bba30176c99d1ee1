/// Connects clients and hosts to hosts, for all calls but the messages of Raft. Its links are those of the `HostWires`.
final class CallNetwork {
    /// The id of the clients' machine.
    static let clientID: NodeID = 1000

    /// How many calls and answers in 100 meet each kind of fault.
    var mishaps = 0
    /// Nil unless an episode counts the clients' batches. Some of their answers are then lost.
    var batchCounts: BatchCounts?
    private unowned let world: ServiceWorld
    private var channels: [ServiceChannel] = []

    init(_ world: ServiceWorld) { self.world = world }

    func dial(
        _ target: NodeID, from caller: SimulatedTasks, as principal: Principal, within timeout: Duration,
        _ done: @escaping HostCalls.Connected
    ) {
        guard caller.lifetime.isAlive else { return }
        caller.later(world.wires.delay() + world.wires.delay()) { [self] in
            let host = world.host(target)
            guard world.wires.canCall(from: caller.lifetime.node, to: target), host.machine.lifetime?.isPaused != true
            else {
                return caller.later(timeout.nanoseconds) {
                    done(.failure(RPCStatus(.deadlineExceeded, "host \(target) does not answer", wasSent: false)))
                }
            }
            guard let callee = host.platform, let service = callee.resources?.service(for: principal) else {
                return done(.failure(RPCStatus(.unavailable, "host \(target) refuses", wasSent: false)))
            }
            let channel = ServiceChannel(from: caller, to: callee, service, in: world)
            channels.append(channel)
            done(.success(channel))
        }
    }

    /// Call it a few times a second.
    func checkSilence() {
        for channel in channels { channel.checkSilence() }
        channels.removeAll { !$0.isOpen }
    }
}

/// Connects the clients' machine to the hosts.
struct ClientConnector: Connector {
    unowned let world: ServiceWorld
    let tasks: SimulatedTasks
    let principal: Principal

    func connect(to endpoint: String, purpose: Purpose, timeout: Duration) async throws(RPCStatus) -> any Channel {
        guard let id = world.addresses.first(where: { $0.value == endpoint })?.key else {
            throw RPCStatus(.unavailable, "\(endpoint): no such host", wasSent: false)
        }
        let result = await tasks.wait(isCancellable: true) {
            world.calls.dial(id, from: tasks, as: principal, within: timeout, $0)
        }
        guard let result else { throw RPCStatus(.cancelled, "the client is closed", wasSent: false) }
        return try result.get()
    }
}
