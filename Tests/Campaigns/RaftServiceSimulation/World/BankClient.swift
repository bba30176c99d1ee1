/// The program on the clients' machine. It calls the service with an `ActorClient`, and tells the ledger what it hears.
final class BankClient: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    typealias Client = ActorClient<SimulatedBank>

    /// Something that the program wants done, perhaps with several calls.
    struct Request {
        let group: Int
        let since: Instant
        var lastFailure: RaftClientError?
    }

    /// Longer than any outage of a run.
    private static let longTimeout = Duration.seconds(1000)

    /// The transfers whose payment was refused because of a hold.
    private(set) var refused: Set<Int> = []
    private var requests: [Int: Request] = [:]
    private var lastNumber = 0
    private unowned let world: ServiceWorld
    private let loop: SimulatedLoop
    private let tasks: SimulatedTasks
    private let client: Client

    init(in world: ServiceWorld) throws {
        let lifetime = ProcessLifetime(node: CallNetwork.clientID)
        self.world = world
        loop = SimulatedLoop(
            scheduler: world.scheduler, lifetime: lifetime, latency: 1000...20_000, seed: world.random.next())
        tasks = SimulatedTasks(of: lifetime, on: loop, in: world)
        let connector = ClientConnector(world: world, tasks: tasks, principal: world.teller)
        let endpoints = world.addresses.valuesByKey.shuffled(using: &world.random)
        let options = RaftClientOptions().forCalls(to: ActorGroup<SimulatedBank>.self)
        client = try Client { [runtime = tasks.runtime] in
            CallRouter(endpoints: endpoints, connector: connector, options: options, on: runtime)
        }
    }

    /// Oldest first.
    var openRequests: [Request] { requests.valuesByKey }
    func openCount(in group: Int) -> Int { requests.values.count { $0.group == group } }

    /// Gives up all calls.
    func end() {
        tasks.start { [client] in await client.close() }
        tasks.end()
        loop.end()
    }

    // MARK: Payments

    /// Repeats a payment for as long as the client's errors say that this is safe, and no hold refuses it.
    func pay(_ orders: [BankAccount.Order], from sender: String, withKey: Bool) {
        let timeout = withKey ? nil : Self.longTimeout
        insist(in: SimulatedBank.group(of: sender)) { [self] client in
            do {
                // A caller that has crashed repeats even what was answered.
                repeat {
                    try await send(orders, from: sender, withKey: withKey, timeout: timeout, by: client)
                } while withKey && world.chance(20)
            } catch let error as RaftClientError where error.reason == .held {
                refused.formUnion(orders.map(\.number))
            } catch let error as RaftClientError where error.code == .outcomeUnknown && !withKey {
                world.say("the outcome of transfer \(orders[0].number) is unknown: \(error)")
            }
        }
    }

    /// Has a host make one call on behalf of this client. It ends with that host.
    func pay(_ orders: [BankAccount.Order], from sender: String, through host: ServiceHost) {
        guard let gateway = host.gateway, let tasks = host.platform?.tasks else { return }
        let number = open(in: SimulatedBank.group(of: sender))
        tasks.start { [self] in
            try? await send(orders, from: sender, withKey: false, timeout: nil, by: gateway)
            requests[number] = nil
        }
    }

    private func send(
        _ orders: [BankAccount.Order], from sender: String, withKey: Bool, timeout: Duration?, by client: Client
    )
        async throws
    {
        let account = client.actor(BankAccount.self, sender)
        let message = BankAccount.Pay(orders: orders)
        let reply =
            try await withKey
            ? account.send(message, key: "\(orders[0].number)", timeout: timeout)
            : account.send(message, timeout: timeout)
        guard reply.sorted() == orders.map(\.number).sorted() else {
            return world.fail("M7", "the payment of \(orders.map(\.number)) has got the reply to that of \(reply)")
        }
        for number in reply { world.ledger.acknowledge(number) }
    }

    // MARK: Any call

    /// Repeats `body` until it throws nothing. Returns the number of the request.
    @discardableResult
    func insist(in group: Int, _ body: @escaping @Sendable (Client) async throws -> Void) -> Int {
        let number = open(in: group)
        tasks.start { [self] in
            defer { requests[number] = nil }
            while true {
                do { return try await body(client) } catch { requests[number]?.lastFailure = error as? RaftClientError }
                guard tasks.lifetime.isAlive else { return }
                try? await tasks.pause(.nanoseconds(world.time(upTo: 1000)))
            }
        }
        return number
    }

    /// Nil once it is done.
    func request(_ number: Int) -> Request? { requests[number] }

    /// Runs until `body` has ended, and returns its error.
    func failure(in group: Int, of body: @escaping @Sendable (Client) async throws -> Void) throws -> RaftClientError? {
        let failure = Locked<RaftClientError?>(nil)
        let number = insist(in: group) { client in
            do { try await body(client) } catch let error as RaftClientError { failure.withLock { $0 = error } }
        }
        try world.wait("M4") { request(number).map { _ in "a call for group \(group) outlasts its timeout" } }
        return failure.withLock { $0 }
    }

    private func open(in group: Int) -> Int {
        lastNumber += 1
        requests[lastNumber] = Request(group: group, since: tasks.now)
        return lastNumber
    }
}
