internal import Raft
internal import RaftCampaigns
internal import RaftClient
internal import RaftTransport

/// The network between clients and nodes. Its connections can be slow, stall and break.
///
/// Messages on a connection arrive in order, or the connection breaks, as with TLS over TCP. The path between a client
/// and a node may be dead for a while. Messages that are sent in this time arrive afterwards, unless the connection has
/// broken by then.
final class ClientNetwork: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the simulation's scheduler.
    let world: SimulationWorld
    let groundTruth: GroundTruth
    let profile: KeyValueProfile
    let lie: Lie?
    let group: ClientGroup
    private let hosts: [KeyValueProcess]
    private var random: RandomSource
    private var open: [SimulatedChannel] = []
    /// The time until which each path is dead.
    private var deadUntil: [Way: Int64] = [:]
    private var isHealed = false
    private(set) var isClosed = false
    /// The waiting tasks, in the order in which they started to wait. They are resumed at the end of the run.
    private var waiting: [UInt64: Waiting] = [:]
    private var waitCount: UInt64 = 0

    private struct Way: Hashable {
        var client: Int
        var node: NodeID
    }
    /// A connection breaks after this time without a response, in nanoseconds.
    static let keepalive: Int64 = 2_000_000_000

    init(
        _ world: SimulationWorld, groundTruth: GroundTruth, profile: KeyValueProfile, hosts: [KeyValueProcess],
        group: ClientGroup,
        lie: Lie?, seed: UInt64
    ) {
        self.world = world
        self.groundTruth = groundTruth
        self.profile = profile
        self.hosts = hosts
        self.lie = lie
        self.group = group
        random = RandomSource(seed: seed)
    }

    var now: Int64 { world.scheduler.nanoseconds }
    func draw(_ range: ClosedRange<Int64>) -> Int64 {
        range.lowerBound + Int64(random.next() % UInt64(range.upperBound - range.lowerBound + 1))
    }
    func chance(_ perMille: Int) -> Bool { perMille > 0 && random.next() % 1000 < UInt64(perMille) }
    func later(_ nanoseconds: Int64, _ body: @escaping () -> Void) {
        world.scheduler.schedule(after: nanoseconds, body)
    }

    // MARK: Faults

    /// Starts outages of random paths, until ``heal()`` is called.
    func begin(clientCount: Int) {
        guard let pause = profile.outagePause else { return }
        later(draw(1...pause)) { [self] in
            guard !isHealed, !isClosed else { return }
            let client = Int(random.next() % UInt64(clientCount))
            let node = hosts[Int(random.next() % UInt64(hosts.count))].id
            let end = now + draw(profile.outage)
            deadUntil[Way(client: client, node: node)] = end
            for channel in open where channel.client == client && channel.host.id == node {
                later(Self.keepalive) { [self] in
                    // Break the connection only if the path is still dead.
                    if let until = deadUntil[Way(client: client, node: node)], until >= now, channel.isOpen {
                        sever(channel, "no answer from node \(node)")
                    }
                }
            }
            begin(clientCount: clientCount)
        }
    }

    func heal() {
        isHealed = true
        deadUntil = [:]
    }

    func breaks() -> Bool { !isHealed && chance(profile.breaksPerMille) }

    /// Returns the time that a message takes if it is sent now, in nanoseconds.
    func delay(_ client: Int, _ node: NodeID) -> Int64 {
        let delay = draw(world.delay)
        guard let end = deadUntil[Way(client: client, node: node)], end > now else { return delay }
        return end - now + delay
    }

    /// Breaks all connections to a process that has ended.
    func ended(_ lifetime: ProcessLifetime) {
        for channel in open where channel.running.lifetime === lifetime {
            later(delay(channel.client, lifetime.node)) { [self] in
                sever(channel, "connection reset by node \(lifetime.node)")
            }
        }
    }

    func sever(_ channel: SimulatedChannel, _ reason: String) {
        guard channel.isOpen else { return }
        groundTruth.tally.met(.connectionBroken)
        open.removeAll { $0 === channel }
        channel.broke(RPCStatus(.unavailable, reason))
    }

    // MARK: Connections

    func connect(_ client: Int, to endpoint: String, within timeout: Duration) async throws(RPCStatus) -> any Channel {
        let result: Result<any Channel, RPCStatus> = await wait { [self] done in
            guard let node = UInt64(endpoint.drop { !$0.isNumber }), node > 0, node <= UInt64(hosts.count) else {
                return done(.failure(RPCStatus(.unavailable, "\(endpoint): no such host", wasSent: false)))
            }
            let host = hosts[Int(node) - 1]
            later(timeout.nanoseconds) {
                done(.failure(RPCStatus(.deadlineExceeded, "\(endpoint): cannot connect in time", wasSent: false)))
            }
            later(delay(client, host.id)) { [self] in
                guard let running = host.running else {
                    return done(.failure(RPCStatus(.unavailable, "\(endpoint): refused", wasSent: false)))
                }
                // The handshake also needs the process at the other end.
                running.loop.post(
                    Block { [self] in
                        later(delay(client, host.id)) { [self] in
                            guard running.lifetime.isAlive else {
                                return done(.failure(RPCStatus(.unavailable, "\(endpoint): reset", wasSent: false)))
                            }
                            let channel = SimulatedChannel(self, client: client, host: host, running: running)
                            open.append(channel)
                            done(.success(channel))
                        }
                    })
            }
        } cancelled: {
            .failure(RPCStatus(.cancelled, "the simulation has ended", wasSent: false))
        }
        return try result.get()
    }

    func closed(_ channel: SimulatedChannel) { open.removeAll { $0 === channel } }

    // MARK: Waiting

    private struct Waiting {
        var giveUp: () -> Void
    }

    /// Waits until the closure that `body` receives is called for the first time, or until the run ends.
    func wait<Value: Sendable>(
        _ body: (@escaping @Sendable (Value) -> Void) -> Void, cancelled: @escaping @Sendable () -> Value
    ) async -> Value {
        waitCount += 1
        let number = waitCount
        return await withCheckedContinuation { continuation in
            guard !isClosed else { return continuation.resume(returning: cancelled()) }
            let done = { @Sendable [self] (value: Value) in
                guard waiting.removeValue(forKey: number) != nil else { return }
                continuation.resume(returning: value)
            }
            waiting[number] = Waiting(giveUp: { done(cancelled()) })
            body(done)
        }
    }

    /// Ends all waiting and all connections at the end of the run.
    func close() {
        isClosed = true
        for number in waiting.keys.sorted() { waiting[number]?.giveUp() }
        for channel in open { channel.broke(RPCStatus(.cancelled, "the simulation has ended")) }
        open = []
    }
}

/// The connection of a client to the simulated network and its clock.
final class ClientPort: Connector, ClientClock, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the simulation's scheduler.
    private let network: ClientNetwork
    private let client: Int

    init(_ network: ClientNetwork, client: Int) {
        self.network = network
        self.client = client
    }

    func connect(to endpoint: String, purpose: Purpose, timeout: Duration) async throws(RPCStatus) -> any Channel {
        try await network.connect(client, to: endpoint, within: timeout)
    }

    var now: Duration { .nanoseconds(network.now) }

    func pause(_ duration: Duration) async throws {
        let hasPassed = await network.wait { done in
            network.later(duration.nanoseconds) { done(true) }
        } cancelled: {
            false
        }
        try Task.checkCancellation()
        if !hasPassed { throw CancellationError() }
    }

    // A cancelled wait may run to its end: virtual time costs nothing.
    func waitOut(_ duration: Duration) async throws { try await pause(duration) }
}
