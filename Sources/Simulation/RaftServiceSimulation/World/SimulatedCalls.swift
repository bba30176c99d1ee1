/// The calls of one process to the hosts. It stands in for TLS and for `CallRouter`, which needs tasks. The requests and
/// the services that answer them are the real ones.
final class SimulatedCalls: HostCalls, DeliveryNetwork, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.

    /// The id of the clients' machine, which reaches every host.
    static let clientID: NodeID = 1000
    private static let attemptTimeout = Duration.seconds(2)

    private unowned let world: ServiceWorld
    private let caller: ProcessLifetime
    private let principal: Principal
    /// Where each group has last answered.
    private var leaders: [Int: NodeID] = [:]

    init(from caller: ProcessLifetime, in world: ServiceWorld) throws {
        self.caller = caller
        self.world = world
        let cluster = world.template.cluster
        principal =
            caller.node == Self.clientID
            ? try Principal(cluster: cluster, role: .client, name: "teller")
            : try Principal(cluster: cluster, node: caller.node)
    }

    private var isClient: Bool { caller.node == Self.clientID }

    /// The steps of a backup reach some hosts much later than others.
    func call(_ other: NodeID, _ method: Method, _ request: [UInt8], within timeout: Duration, _ reply: @escaping Reply)
    {
        world.scheduler.schedule(after: world.pick([0, 0, 30, 250]) * 1_000_000, lifetime: caller) { [self] in
            send(method, request, to: other, within: min(timeout, .seconds(10)), mishaps: 0, reply)
        }
    }

    func deliver(
        _ batches: [EncodedBatch], toGroup group: Int, through host: NodeID?,
        _ done: @escaping @Sendable (Result<[BatchResult], RaftError>) -> Void
    ) {
        var batches = batches
        // As when a full node refuses one proposal of many.
        for at in batches.indices where batches[at].count > 1 && world.chance(world.mishaps) {
            batches[at].remove(at: world.pick(Array(batches[at].indices)))
        }
        let request = DeliverRequest(batches, forwards: host != nil)
        let reply: Reply = { answer in
            let results = Result { () throws(RPCStatus) in try request.results(in: answer.get()) }
            done(results.mapError { RaftError(.unavailable, $0.message) })
        }
        guard let host else {
            let deadline = world.scheduler.now + DeliverRequest.timeout
            return callLeader(of: group, HostMethods.deliver, request.encoded(), until: deadline, reply)
        }
        attempt(HostMethods.deliver, request.encoded(), in: group, at: host, reply)
    }

    /// Repeats a call at the hosts that the answers name, until one succeeds.
    private func callLeader(
        of group: Int, _ method: Method, _ request: [UInt8], until deadline: Instant, _ reply: @escaping Reply
    ) {
        attempt(method, request, in: group) { [self] answer in
            guard answer.failure != nil, world.scheduler.now < deadline else { return reply(answer) }
            world.scheduler.schedule(after: world.time(upTo: 200), lifetime: caller) { [self] in
                callLeader(of: group, method, request, until: deadline, reply)
            }
        }
    }

    /// Makes one attempt, by default where the group's leader is thought to be.
    func attempt(
        _ method: Method, _ request: [UInt8], in group: Int, at chosen: NodeID? = nil,
        within timeout: Duration? = nil, _ reply: @escaping Reply
    ) {
        let target = chosen ?? leaders[group] ?? world.pick(world.hosts).id
        var outer = InGroupRequest(group: world.layout.names[group], method: UInt32(method.id), request: request)
        if !isClient { outer.generation = world.host(caller.node).process?.host.generation.id ?? 0 }
        let outerMethod = isClient ? ClientMethods.callGroup : HostMethods.inGroup
        send(outerMethod, outer.encoded(), to: target, within: timeout ?? Self.attemptTimeout, mishaps: world.mishaps) {
            [self] answer in
            if chosen == nil { leaders[group] = answer.failure == nil ? target : answer.failure?.detail?.leader?.id }
            reply(answer)
        }
    }

    /// Makes the next attempt ask another host.
    func forgetLeader(of group: Int) { leaders[group] = nil }

    private func send(
        _ method: Method, _ request: [UInt8], to target: NodeID, within timeout: Duration, mishaps: Int,
        _ reply: @escaping Reply
    ) {
        guard caller.isAlive else { return }
        let hasEnded = Locked(false)
        let end: Reply = { answer in if !hasEnded.withLock({ exchange(&$0, with: true) }) { reply(answer) } }
        world.scheduler.schedule(after: timeout.nanoseconds, lifetime: caller) {
            end(.failure(RPCStatus(.deadlineExceeded, "host \(target) does not answer")))
        }
        guard world.wires.canCall(from: caller.node, to: target) else { return }
        guard let process = world.host(target).process else {
            return travel(to: caller, mishaps: 0) { end(.failure(RPCStatus(.unavailable, "host \(target) refuses"))) }
        }
        let answer: Reply = { [self, callee = process.lifetime] answer in
            guard callee.isAlive, world.wires.canCall(from: caller.node, to: target) else { return }
            travel(to: caller, mishaps: mishaps) { end(answer) }
        }
        let service = DirectService(isClient ? process.forClients : process.forHosts, principal: principal)
        travel(to: process.lifetime, mishaps: mishaps) {
            process.host.loop.post(Block { service.call(method, request, timeout: timeout, answer: answer) })
        }
    }

    /// - Parameter mishaps: how many messages in 100 are lost; as many are repeated, and as many late.
    private func travel(to lifetime: ProcessLifetime, mishaps: Int, _ arrive: @escaping () -> Void) {
        guard !world.chance(mishaps) else { return }
        for _ in 0..<(world.chance(mishaps) ? 2 : 1) {
            let delay = world.chance(mishaps) ? world.time(upTo: world.pick([100, 1500])) : world.wires.delay()
            world.scheduler.schedule(after: delay, lifetime: lifetime, arrive)
        }
    }
}
