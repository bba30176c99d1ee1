import Dispatch
import Raft
import RaftGroups
import RaftPlatform
import TestSupport
import Testing

@testable import RaftCampaigns
@testable import RaftSimulation

@Suite("What the groups of a host share has a deadline", .heavy)
struct SharedSlotTests {
    @Test("Replicas that hang in their start do not keep the others from starting, or from being watched")
    func starts() throws {
        let lab = try HostLab(starting: [1])
        for number in 100..<230 {
            lab.world.host(1).host?.create("g\(number)", on: [1], within: .seconds(20), HostCall { _ in })
        }
        try lab.pass(seconds: 8)
        try lab.kill(1)
        lab.world.host(1).hangingStartCount = 128
        try lab.start(1)
        #expect(lab.places(of: "g229").isEmpty)
        try lab.pass(seconds: 12)
        #expect(try lab.write("g229", at: 1) == 1)
        #expect(lab.world.host(1).host?.status.leaderCount == 2)
    }

    @Test("Snapshots for replicas that hang do not keep another host from getting its own")
    func transfers() throws {
        let lab = try HostLab(starting: [])
        lab.world.template.maximumKeptEntries = 0
        try lab.start(1, 2, 3)
        for name in ["a", "b", "c"] {
            try lab.create(name, on: 1)
            try lab.write(name, at: 1)
            try lab.node(name, on: 1).triggerSnapshot { _ in }
        }
        try lab.pass(seconds: 1)
        var held: Set<String> = []
        lab.world.wires.onSend = { [unowned lab] message, sender, receiver in
            guard case .request(_, .snapshot) = message, receiver == 2 else { return }
            if held.insert(sender.cluster).inserted {
                lab.world.host(2).hangReplicas(nanoseconds: 1_000_000_000_000)
            }
        }
        for name in ["a", "b"] {
            lab.world.host(2).host?.move(name, from: 1, to: 2, within: .seconds(60), HostCall { _ in })
            try lab.pass(seconds: 1)
        }
        try lab.move("c", from: 1, to: 3)
        #expect(held.count == 2)
        for name in ["a", "b"] { #expect(try lab.node(name, on: 2).status.lastApplied == 0) }
    }

    @Test("The work of one pass of the host's loop goes to one thread, after that pass")
    func onePass() async {
        let timers = ManualLoop()
        let pool = WorkerPool(name: "pool", threadCount: 4, timers: timers)
        let (threads, noted) = AsyncStream.makeStream(of: UInt.self)
        for _ in 0..<8 { pool.makeLoop().post(Block { noted.yield(raft_thread_id()) }) }
        #expect(!timers.isIdle)
        timers.runOne()
        #expect(await threads.prefix(8).reduce(into: Set<UInt>()) { $0.insert($1) }.count == 1 && timers.isIdle)
        pool.stop()
    }

    @Test("Work gets a thread although more state machines block than the pool has threads", arguments: [1, 2])
    func threads(processorCount: Int) async {
        let timers = ThreadLoop(name: "timers")
        let pool = WorkerPool(
            name: "pool", threadCount: 2, processorCount: processorCount, deadline: .milliseconds(10), timers: timers)
        let (release, blockedCount) = (DispatchSemaphore(value: 0), Locked(4))
        for _ in 1...4 {
            pool.makeLoop().post(
                Block {
                    _ = release.wait(timeout: .now() + 120)
                    blockedCount.withLock { $0 -= 1 }
                })
        }
        let stillBlocked = await withCheckedContinuation { continuation in
            pool.makeLoop().post(Block { continuation.resume(returning: blockedCount.withLock { $0 }) })
        }
        #expect(stillBlocked == 4)
        for _ in 1...4 { release.signal() }
        pool.stop()
        timers.stop()
    }
}
