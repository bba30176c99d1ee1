import Logging
import RaftApplication
import RaftGroups
import RaftStorage
import TestSupport
import Testing

@testable import RaftCampaigns
@testable import RaftSimulation

private struct Bell: ReplicatedApplication, Codable {
    struct Command: ReplicatedCommand, Codable { var seconds: Int }
    var commandCount = 0
    var ringCount: UInt64 = 0
    var hasDigest = true
    var stateDigest: UInt64? { hasDigest ? ringCount : nil }

    mutating func apply(_ command: Command, in context: inout Context) -> Bool {
        commandCount += 1
        context.setTimer(command.seconds, after: .seconds(command.seconds))
        return true
    }
    mutating func fire(_ timer: Int, in context: inout Context) { ringCount += 1 }
}

/// Three simulated hosts with one group that runs an application.
private final class BellLab {
    let scheduler = Scheduler(seed: 1)
    let wires: HostWires
    /// How far all wall clocks have jumped.
    let jump = Locked(Duration.zero)
    /// The version of the program at the next start.
    var version: UInt32 = 0
    let lines = Locked<[String]>([])
    private let disks = (0...3).map { _ in SimulatedFileSystem() }
    private var owners: [NodeID: BellOwner] = [:]
    private var hosts: [NodeID: GroupHost<HostedApplication<Bell>>] = [:]
    private var loops: [SimulatedLoop] = []
    private var directories: [NodeID: DataDirectory] = [:]

    /// - Parameter odd: a host that begins with another state.
    init(odd: NodeID? = nil, hasDigest: Bool = true) throws {
        wires = HostWires(scheduler, seed: 1)
        for id in [1, 2, 3] as [NodeID] { try start(id, Bell(ringCount: id == odd ? 7 : 0, hasDigest: hasDigest)) }
        hosts[1]?.create("a", on: [1, 2, 3], within: .seconds(20), HostCall { _ in })
    }

    /// Each host begins with another state.
    init(ringCounts: [UInt64]) throws {
        wires = HostWires(scheduler, seed: 1)
        for (id, count) in zip([1, 2, 3] as [NodeID], ringCounts) {
            try start(id, Bell(ringCount: count, hasDigest: false))
        }
        hosts[1]?.create("a", on: [1, 2, 3], within: .seconds(20), HostCall { _ in })
    }

    var outvoted: [NodeID] { hosts.keys.filter { node($0)?.raft.gate.isOutvoted == true } }

    deinit {
        for loop in loops { loop.end() }
        for host in hosts.values { host.abandon() }
        scheduler.end()
    }

    private func start(_ id: NodeID, _ bell: Bell) throws {
        let lifetime = ProcessLifetime(node: id)
        let loop = SimulatedLoop(scheduler: scheduler, lifetime: lifetime, latency: 1000...2000, seed: id.rawValue)
        var (random, template) = (RandomSource(seed: id.rawValue), Configuration(onHost: id, cluster: "test"))
        template.applicationVersion = version
        let directory = try DataDirectory.open(
            "/data", cluster: SharedLog.identity(of: "test"), node: id, mode: .create,
            fileSystem: disks[Int(id.rawValue)],
            using: &random)
        let host = try GroupHost<HostedApplication<Bell>>(
            HostConfiguration(), template: template, hosts: [1: "a:1", 2: "b:1", 3: "c:1"], directory: directory,
            network: HostWires.Station(lifetime, loop, wires),
            loops: .init(loop: loop, disk: loop, preparation: nil, apply: { loop }, reads: { loop }, builds: { loop }),
            seed: UInt64(loops.count), logger: Logger(label: "test") { [lines] _ in WarningLog(lines: lines) },
            machine: { _ in HostedApplication(bell) }, failed: { Issue.record($0) })
        let owner = BellOwner { [jump, scheduler] in
            LeaderTime(sinceEpoch: .seconds(1 << 30) + scheduler.now + jump.withLock { $0 })
        }
        owners[id] = owner
        host.start(HostHooks(owner: owner)) {}
        (hosts[id], directories[id]) = (host, directory)
        loops.append(loop)
    }

    func stop(_ id: NodeID) throws {
        let isStopped = Locked(false)
        hosts.removeValue(forKey: id)?.stop { isStopped.withLock { $0 = true } }
        try #require(pass(20) { isStopped.withLock { $0 } })
        directories[id]?.close()
    }

    func restart(_ id: NodeID) throws {
        try stop(id)
        try start(id, Bell())
    }

    func node(_ id: NodeID) -> ApplicationEngine<Bell>? { owners[id]?.nodes.withLock { $0["a"] } }

    func leader() throws -> ApplicationEngine<Bell> {
        try #require(hosts.keys.compactMap(node).first { $0.raft.status.role == .leader })
    }

    /// Lets time pass, and returns whether the condition has ended that.
    @discardableResult func pass(_ seconds: Int, until isMet: () -> Bool = { false }) -> Bool {
        let end = scheduler.now + .seconds(seconds)
        while scheduler.now < end, scheduler.step() { if isMet() { return true } }
        return false
    }

    /// Sets a timer, and lets five seconds pass.
    func set(seconds: Int) throws -> ApplicationEngine<Bell> {
        pass(5)
        let leader = try leader()
        leader.propose(.init(seconds: seconds), for: nil, options: .init()) { _ in }
        pass(5)
        return leader
    }

    var ringCounts: [UInt64] {
        let counts = Locked<[UInt64]>([])
        for node in hosts.keys.compactMap(node) {
            node.raft.readState(after: .zero) { machine, _ in
                let count = machine.application.ringCount
                counts.withLock { $0.append(count) }
            } failure: {
                Issue.record($0)
            }
        }
        pass(1)
        return counts.withLock { $0 }
    }
}

@Suite("Applications in groups that rest")
struct RestingApplicationTests {
    @Test("A group rests until its timer is due, fires it, and rests again")
    func timer() throws {
        let lab = try BellLab()
        let leader = try lab.set(seconds: 45)
        let hasWoken = lab.pass(39) { !leader.raft.status.isResting }
        #expect(!hasWoken)
        lab.pass(2)
        #expect(lab.ringCounts == [1, 1, 1])
        lab.pass(3)
        #expect(leader.raft.status.isResting)
    }

    @Test("A timer fires without any call after the resting leader was lost")
    func lostLeader() throws {
        let lab = try BellLab()
        let leader = try lab.set(seconds: 20).raft.status.id
        lab.wires.dark.insert(leader)
        lab.pass(17)
        #expect(lab.ringCounts.sorted() == [0, 1, 1])
    }

    @Test("A resting group notices that all clocks have jumped past its timer")
    func jump() throws {
        let lab = try BellLab()
        _ = try lab.set(seconds: 86_400)
        lab.pass(10)
        lab.jump.withLock { $0 = .seconds(86_400) }
        lab.pass(22)
        #expect(lab.ringCounts == [1, 1, 1])
    }

    @Test("A group without calls raises its version after the last host has the new program, and keeps its timer")
    func version() throws {
        let lab = try BellLab()
        _ = try lab.set(seconds: 40)
        lab.version = 2
        for id in [1, 2, 3] as [NodeID] {
            try lab.restart(id)
            lab.pass(10)
            #expect(try lab.leader().raft.status.applicationVersion == (id == 3 ? 2 : 0))
        }
        lab.pass(6)
        #expect(lab.ringCounts == [1, 1, 1])
    }

    @Test("An outvoted replica serves nothing after a restart, until it has the leader's state")
    func outvoted() throws {
        let lab = try BellLab(odd: 3)
        let isFound = (0..<30).contains { _ in
            lab.node(1)?.propose(.init(seconds: 999), for: nil, options: .init(forwarding: .toLeader())) { _ in }
            return lab.pass(2) { lab.node(3)?.raft.gate.isOutvoted == true }
        }
        try #require(isFound)
        lab.wires.dark.insert(3)
        try lab.restart(3)
        lab.pass(2)
        #expect(lab.node(3)?.raft.gate.isOutvoted == true)
        lab.wires.dark.remove(3)
        let isRepaired = lab.pass(60) { lab.node(3)?.raft.gate.isOpen == true }
        #expect(isRepaired && lab.ringCounts == [0, 0, 0])
    }

    @Test(
        "A Codable state that differs is replaced once, and its field is named", arguments: [1, 3] as [NodeID],
        [false, true])
    func coded(odd: NodeID, isBusy: Bool) throws {
        let lab = try BellLab(odd: odd, hasDigest: false)
        var hasStoppedServing = false
        for round in 0..<3000 {
            if isBusy && round % 100 < 70 || round % 1000 == 500 {
                lab.node(2)?.propose(.init(seconds: 999), for: nil, options: .init(forwarding: .toLeader())) { _ in }
            }
            let end = lab.scheduler.now + .milliseconds(20)
            lab.scheduler.schedule(after: 20_000_000) {}
            lab.pass(1) {
                if lab.node(odd)?.raft.gate.isOutvoted == true { hasStoppedServing = true }
                return lab.scheduler.now >= end
            }
        }
        lab.pass(10)
        let reports = lab.lines.withLock { $0.filter { $0.contains("the replaced state") } }
        #expect(hasStoppedServing && lab.ringCounts == [0, 0, 0] && lab.node(odd)?.raft.gate.isOpen == true)
        #expect(reports.count == 1 && reports[0].hasSuffix("state.ringCount"), "\(reports)")
        let status = try lab.leader().raft.status
        #expect(status.differingMembers == [] && status.isResting)
    }

    @Test("Of three states the leader's wins, the others set theirs aside, and writes stop")
    func tie() throws {
        let lab = try BellLab(ringCounts: [1, 2, 3])
        let isDecided = (0..<30).contains { _ in
            lab.node(1)?.propose(.init(seconds: 999), for: nil, options: .init(forwarding: .toLeader())) { _ in }
            return lab.pass(5) { !lab.outvoted.isEmpty }
        }
        try #require(isDecided)
        let leader = try lab.leader().raft.status.id
        lab.pass(20)
        #expect(lab.outvoted.isEmpty && Set(lab.ringCounts) == [leader.rawValue])
        #expect(lab.lines.withLock { $0.count { $0.contains("is set aside in") } } == 2)
        #expect(try lab.leader().raft.status.writeStop?.contains("state.ringCount") == true)
    }
}

private struct BellOwner: ReplicaOwner {
    let wallClock: @Sendable () -> LeaderTime
    let nodes = Locked<[String: ApplicationEngine<Bell>]>([:])

    func makeNode(_ plan: ReplicaPlan<HostedApplication<Bell>>) throws(RaftError) -> RaftNode<HostedApplication<Bell>> {
        let node = try ApplicationEngine<Bell>(
            plan.configuration, on: plan.loop, leaderTime: wallClock, logger: plan.logger, makeNode: plan.makeNode)
        nodes.withLock { $0[plan.name] = node }
        return node.raft
    }

    func forget(_ name: String) { nodes.withLock { $0[name] = nil } }
}
