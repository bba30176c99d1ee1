import Logging
import TestSupport
import Testing

@testable import Raft

/// Three nodes in virtual time. At node 1, which leads, each command takes a millisecond, during which all other work goes on.
private final class SlowCluster: @unchecked Sendable {
    // @unchecked: a test uses it on one thread only.

    struct Step: ReplicatedCommand, Codable { var number: Int }

    struct Steps: InMemoryStateMachine {
        let work: @Sendable (Int) -> Void
        func apply(_ step: Step, at id: LogID) -> Int {
            work(step.number)
            return step.number
        }
    }

    /// Shares the clock and the timers of another loop.
    private final class Worker: Loop {
        let units = ManualLoop()
        private let main: ManualLoop
        init(_ main: ManualLoop) { self.main = main }

        var now: Instant { main.now }
        func post(_ unit: any Activated) { units.post(unit) }
        func after(_ delay: Duration, _ unit: any Activated) {
            main.after(delay, Block { [units] in units.post(unit) })
        }
        func enqueue(_ job: consuming ExecutorJob) { preconditionFailure("no task runs on a test's loop") }
        func checkIsolated() {}
        func isIsolatingCurrentContext() -> Bool? { true }
    }

    let loop = ManualLoop()
    private let worker: Worker
    private let network = LocalNetwork()
    private(set) var nodes: [RaftNode<Steps>] = []
    /// At the leader, in order.
    private(set) var applied: [Int] = []
    private(set) var results: [Int: Result<Int, RaftError>] = [:]
    /// The time for a command.
    var price = Duration.ms(1)
    private var lastNumber = 0

    init(price: Duration = .ms(1)) throws {
        self.price = price
        worker = Worker(loop)
        let members = try ClusterConfiguration(voters: [1, 2, 3].map { .init(id: $0, address: "local:\($0)") })
        for id: NodeID in [1, 2, 3] {
            let machine = Steps { [unowned self] number in
                guard id == 1 else { return }
                applied.append(number)
                loop.advance(self.price)
            }
            let node = try RaftNode(
                configuration: Configuration(id: id), machine: machine,
                store: MemoryLogStore(incarnation: Incarnation(rawValue: id.rawValue)),
                transport: network.transport(for: id, on: loop),
                loops: NodeLoops(loop: loop, disk: loop, apply: id == 1 ? worker : loop, reads: loop) {},
                bootstrap: members, snapshots: nil, peers: MemoryPeerMemory(), seed: id.rawValue,
                logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
            node.start { #expect($0.failure == nil) }
            nodes.append(node)
        }
        pass(.seconds(5))
        nodes.first { $0.status.role == .leader }?.offer(
            .admin(.transfer(to: 1, PendingCompletion { _ in })), PendingCall())
        pass(.seconds(2))
        try #require(nodes[0].status.role == .leader)
        // The leader learns the price of a command.
        run(callerCount: 20, for: .ms(100), timeout: .seconds(5))
        pass(.seconds(1))
        (applied, results) = ([], [:])
    }

    deinit {
        for node in nodes { node.stop(forDamage: RaftError(.storage, "killed")) }
        pass(.ms(10))
    }

    var successCount: Int { results.values.count { $0.failure == nil } }

    func pass(_ time: Duration) {
        let end = loop.now + time
        while loop.now < end {
            loop.run()
            if worker.units.isIdle { loop.advance(.ms(1)) } else { worker.units.runOne() }
        }
    }

    /// Returns the number of the command.
    @discardableResult
    func call(
        at position: Int = 0, options: ProposalOptions? = nil, timeout: Duration = .seconds(30),
        then next: @escaping @Sendable () -> Void = {}
    ) -> Int {
        lastNumber += 1
        let step = Step(number: lastNumber)
        let done: @Sendable (Result<Int, RaftError>) -> Void = { [weak self] result in
            self?.results[step.number] = result
            self?.loop.after(.ms(1), Block(next))
        }
        if let options {
            nodes[position].propose(step, options: options, completion: done)
        } else {
            nodes[position].write(step, timeout: timeout) { done($0.map(\.output)) }
        }
        return step.number
    }

    /// Each caller calls again when it has its answer.
    func start(callerCount: Int, at position: Int = 0, for time: Duration, timeout: Duration, proposes: Bool = false) {
        let end = loop.now + time
        @Sendable func next() {
            guard loop.now < end else { return }
            call(
                at: position, options: proposes ? ProposalOptions(timeout: timeout) : nil, timeout: timeout, then: next)
        }
        for _ in 0..<callerCount { next() }
    }

    func run(callerCount: Int, for time: Duration, timeout: Duration) {
        start(callerCount: callerCount, for: time, timeout: timeout)
        pass(time)
    }
}

@Suite("A leader with more commands than it can apply")
struct OverloadTests {
    @Test(
        "Impatient callers get most of its capacity, learn that nothing has happened, and leave no backlog",
        arguments: [(position: 0, proposes: false), (position: 1, proposes: false), (position: 0, proposes: true)])
    func impatientCallers(position: Int, proposes: Bool) throws {
        let cluster = try SlowCluster()
        cluster.start(callerCount: 1000, at: position, for: .seconds(3), timeout: .ms(250), proposes: proposes)
        cluster.pass(.seconds(3))
        #expect(cluster.nodes[0].status.overload == .apply)
        #expect(cluster.successCount > 2400)

        cluster.pass(.ms(250))
        let late = cluster.call(at: position, timeout: .ms(100))
        cluster.pass(.seconds(2))
        #expect(cluster.results[late]?.failure == nil && cluster.nodes[0].status.overload == nil)
        let unknown = cluster.results.filter { $0.value.failure?.outcome == .unknown }
        #expect(unknown.count < cluster.results.count / 10)
        #expect(cluster.applied.allSatisfy { cluster.results[$0]?.failure?.outcome != .nothingHappened })
    }

    @Test("A burst of slow commands after fast ones is not admitted whole")
    func slowAfterFast() throws {
        let cluster = try SlowCluster(price: .zero)
        cluster.price = .ms(1)
        for _ in 0..<2000 { cluster.call(timeout: .ms(250)) }
        cluster.pass(.ms(600))
        let late = cluster.call(timeout: .ms(100))
        cluster.pass(.seconds(5))
        #expect(cluster.applied.count < 600 && cluster.results[late]?.failure == nil)
    }

    @Test("A burst of fast commands enters the log within a few commits")
    func fastBurst() throws {
        let cluster = try SlowCluster(price: .zero)
        for _ in 0..<1500 { cluster.call() }
        cluster.pass(.ms(50))
        #expect(cluster.successCount == 1500)
    }

    @Test("Patient callers at two nodes and beside proposals all succeed once")
    func patientCallers() throws {
        let cluster = try SlowCluster()
        for _ in 0..<1500 {
            cluster.call(at: 0)
            cluster.call(at: 1)
            cluster.call(options: ProposalOptions())
        }
        cluster.pass(.seconds(5))
        #expect(cluster.successCount == 4500 && cluster.applied.count == 4500)
    }

    @Test("Proposals and a barrier keep their order, and an urgent command passes them")
    func order() throws {
        let cluster = try SlowCluster()
        let numbers = (0..<1000).map { _ in cluster.call(options: ProposalOptions()) }
        let countAtBarrier = Locked(0)
        let barrier = PendingBarrier { _ in countAtBarrier.withLock { $0 = cluster.applied.count } }
        cluster.nodes[0].offer(.client(.propose(Proposal(kind: .blank, payload: [], call: barrier))), barrier)
        let urgent = cluster.call(options: ProposalOptions().taking(.urgent))
        cluster.pass(.seconds(2))
        #expect(cluster.applied.filter { $0 != urgent } == numbers)
        #expect(cluster.applied.prefix(200).contains(urgent))
        #expect(countAtBarrier.withLock { $0 } == 1001)
    }

    @Test("A submitted command enters the log at once, after the proposals before it, and so survives a handover")
    func submitted() throws {
        let cluster = try SlowCluster()
        let numbers = (0..<500).map { _ in cluster.call(options: ProposalOptions()) }
        try cluster.nodes[0].submit(SlowCluster.Step(number: 0))
        cluster.pass(.ms(10))
        cluster.nodes[0].offer(.admin(.transfer(to: 2, PendingCompletion { _ in })), PendingCall())
        cluster.pass(.seconds(2))
        #expect(cluster.applied == numbers + [0])
    }

    @Test("Held proposals fail without an effect when the leadership moves")
    func handover() throws {
        let cluster = try SlowCluster()
        for _ in 0..<1000 { cluster.call(options: ProposalOptions()) }
        cluster.pass(.ms(10))
        cluster.nodes[0].offer(.admin(.transfer(to: 2, PendingCompletion { _ in })), PendingCall())
        cluster.pass(.seconds(1))
        let refusedCount = cluster.results.values.count { $0.failure?.code == .notLeader }
        #expect(refusedCount > 500 && refusedCount + cluster.applied.count == 1000)
    }
}
