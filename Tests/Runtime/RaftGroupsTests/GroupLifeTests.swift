import Raft
import RaftStorage
import TestSupport
import Testing

@testable import RaftCampaigns
@testable import RaftGroups
@testable import RaftSimulation

@Suite("Creating, recovering and deleting groups", .heavy)
struct GroupLifeTests {
    @Test("A deleted name stays deleted when all disks are replaced in turn")
    func deletedName() throws {
        let lab = try HostLab()
        try lab.create("a", on: 1, 2, 3)
        try lab.call(at: 1) { $0.delete("a", force: false, within: $1, $2) }
        for host in lab.world.hosts {
            host.loseDisk()
            try lab.start(host.id)
        }
        try lab.kill(1, 2, 3, 4, 5)
        try lab.start(1, 2, 3, 4, 5)
        #expect(#expect(throws: RaftError.self) { try lab.create("a", on: 1, 2, 3) }?.code == .alreadyInitialized)
    }

    @Test("A replica is kept if another group was founded with its name")
    func namesake() throws {
        let lab = try HostLab()
        try lab.create("a", on: 1, 2)
        try lab.kill(1, 3, 4, 5)
        lab.world.host(2).loseDisk()
        try lab.start(2)
        try lab.create("a", on: 2)
        try lab.start(1)
        try lab.pass(seconds: 60)
        #expect(lab.places(of: "a") == [1, 2])
    }

    @Test("A tombstone does not end a later group of its name")
    func oldTombstone() throws {
        let lab = try HostLab(starting: [4])
        try lab.create("a", on: 4)
        try lab.call(at: 4) { $0.delete("a", force: false, within: $1, $2) }
        try lab.kill(4)
        try lab.start(1, 2, 3)
        try lab.create("a", on: 1, 2, 3)
        try lab.write("a", at: 1)
        try lab.start(4)
        try lab.kill(3)
        try lab.pass(seconds: 30)
        try lab.create("a", on: 1, 2, 3)
        #expect(try lab.write("a", at: 1) == 2)
    }

    @Test(
        "Of two concurrent calls with different founders, only one begins replicas",
        arguments: [[3, 4, 5], [3, 4]] as [[NodeID]])
    func rivals(others: [NodeID]) throws {
        let lab = try HostLab()
        for founders in [[1, 2, 5], others] {
            lab.world.host(founders[0]).host?.create("a", on: founders, within: .seconds(5), HostCall { _ in })
        }
        try lab.pass(seconds: 20)
        #expect([[1, 2, 5], others].contains(lab.places(of: "a")))
    }

    @Test("Hosts that were met count for a new group also after a restart, until they are forgotten")
    func majority() throws {
        let lab = try HostLab(starting: [1, 2])
        try lab.kill(1, 2)
        try lab.start(1)
        #expect(throws: RaftError.self) { try lab.create("a", on: 1) }
        try lab.call(at: 1) { $0.forget(host: 2, within: $1, $2) }
        try lab.create("a", on: 1)
    }

    @Test("A recovery is refused while a stopped replica holds more")
    func stoppedReplica() throws {
        let lab = try HostLab(starting: [1, 2, 3])
        try lab.create("a", on: 1, 2, 3)
        try lab.kill(3)
        try lab.write("a", at: 1)
        for id in [1, 2] as [NodeID] { lab.world.host(id).failingGroups = ["a"] }
        _ = try? lab.write("a", at: 1)
        let stopped: NodeID = try lab.node("a", on: 1).status.role == .stopped ? 1 : 2
        try lab.kill(stopped == 1 ? 2 : 1)
        try lab.start(3)
        let error = #expect(throws: RaftError.self) { try lab.recover("a", on: 3) }
        #expect(error?.message.contains("host \(stopped) holds more") == true)
        try lab.call(at: stopped) { $0.discard("a", within: $1, $2) }
        try lab.recover("a", on: 3)
    }

    @Test("A damaged replica is recovered only if the loss is accepted, and its intact entries are set aside")
    func damagedSurvivor() throws {
        let lab = try HostLab(starting: [1, 2, 3])
        try lab.create("a", on: 1, 2, 3)
        for padding in [0, 0, 300, 0, 0] { try lab.write("a", at: 1, padding: padding) }
        let last = try lab.node("a", on: 1).status.last
        try lab.kill(1, 2, 3)
        let disk = lab.world.host(1).fileSystem
        for (path, bytes) in disk.snapshot() where path.hasSuffix(".segment") {
            guard let padding = bytes.firstRange(of: [UInt8](repeating: 7, count: 300)) else { continue }
            disk.damage(path, at: padding.lowerBound + 100)
        }
        try lab.start(1)
        let error = #expect(throws: RaftError.self) { try lab.recover("a", on: 1) }
        #expect(error?.message.contains("--accept-loss") == true)
        try lab.call(at: 1) { $0.recover("a", acceptsLoss: true, within: $1, $2) }
        #expect(try lab.write("a", at: 1) == 3)
        let aside = try #require(try lab.world.host(1).host?.listAside())
        let ends = try aside.map { try OfflineLog($0.path, fileSystem: disk).last }
        #expect(ends.count == 2 && ends.last?.index ?? 0 >= last.index, "\(ends)")
    }

    @Test("A recovery ends old replicas that it has never heard of, and they are set aside whole")
    func oldMajority() throws {
        let lab = try HostLab()
        try lab.create("a", on: 1, 2, 3)
        try lab.kill(3)
        try lab.move("a", from: 3, to: 4)
        try lab.write("a", at: 4)
        try lab.node("a", on: 4).triggerSnapshot { _ in }
        try lab.write("a", at: 4)
        let last = try lab.node("a", on: 4).status.last
        try lab.kill(1, 2, 4)
        try lab.start(3)
        try lab.recover("a", on: 3)
        try lab.start(1, 2, 4)
        #expect(lab.places(of: "a") == [3])
        let (path, disk) = (
            try #require(try lab.world.host(4).host?.listAside().first).path, lab.world.host(4).fileSystem
        )
        #expect(try DirectoryCheck(path, fileSystem: disk).isWhole)
        #expect(try OfflineLog(path, fileSystem: disk).last >= last)
    }

    @Test("Two moves of one replica add one voter")
    func concurrentMoves() throws {
        let lab = try HostLab()
        try lab.create("a", on: 1, 2, 3)
        for target in [4, 5] as [NodeID] {
            lab.world.host(target).host?.move("a", from: 1, to: target, within: .seconds(10), HostCall { _ in })
        }
        try lab.pass(seconds: 40)
        #expect([[2, 3, 4], [2, 3, 5]].contains(lab.places(of: "a")))
    }

    @Test("A move that an operator has given up does not go on when its target returns")
    func abandonedMove() throws {
        let lab = try HostLab(starting: [1, 2])
        try lab.create("a", on: 1)
        let leader = try lab.node("a", on: 1)
        lab.world.host(2).host?.move("a", from: 1, to: 2, within: .seconds(10), HostCall { _ in })
        for _ in 1...100_000 where leader.status.configuration?.contains(2) == false {
            try lab.world.run(for: .microseconds(1))
        }
        try lab.kill(2)
        try lab.pass(seconds: 20)
        #expect(leader.status.configuration?.learners == [2])
        leader.membership.perform(.remove(2), timeout: nil) { _ in }
        try lab.start(2)
        try lab.pass(seconds: 40)
        #expect(lab.places(of: "a") == [1])
    }

    @Test("A finished move does not remove its source when that is added as a learner")
    func finishedMove() throws {
        let lab = try HostLab(starting: [1, 2])
        try lab.create("a", on: 1)
        try lab.move("a", from: 1, to: 2)
        try lab.kill(1)
        let leader = try lab.node("a", on: 2)
        leader.membership.perform(.add(1, address: "simulated:1", promotedWhenReady: false), timeout: nil) { _ in }
        try lab.pass(seconds: 40)
        #expect(leader.status.configuration?.learners == [1])
        #expect(lab.world.host(2).host?.status.moves == [:])
    }

    @Test("A new host remembers the others after a restart, also under a hold")
    func heldHost() throws {
        let lab = try HostLab(starting: [])
        lab.world.template.raisesClusterVersion = false
        (lab.world.host(1).strangers, lab.world.host(2).strangers) = ([2, 3, 4, 5], [3, 4, 5])
        try lab.start(1, 2)
        try lab.create("a", on: 2, 1)
        try lab.kill(1, 2)
        try lab.start(1)
        #expect(lab.world.host(1).host?.context.memory.hosts == [2])
    }

    @Test("A repair completes although its caller and all hosts end after the old voter is removed")
    func interruptedRepair() throws {
        let lab = try HostLab(starting: [1, 2, 3])
        try lab.create("a", on: 1, 2, 3)
        lab.world.host(3).loseDisk()
        try lab.start(3)
        lab.world.host(3).host?.move("a", from: 3, to: 3, within: .seconds(10), HostCall { _ in })
        for _ in 1...10_000 where try lab.node("a", on: 1).status.configuration?.contains(3) == true {
            try lab.world.run(for: .milliseconds(1))
        }
        try lab.kill(1, 2, 3)
        try lab.start(1, 2, 3)
        try lab.pass(seconds: 40)
        #expect(try lab.node("a", on: 3).status.configuration?.voters == [1, 2, 3])
    }

    @Test("A host that starts from an old copy of its directory runs no replica until it gets a new one")
    func oldCopy() throws {
        let lab = try HostLab(starting: [1, 2, 3])
        let disk = lab.world.host(3).fileSystem
        try lab.create("a", on: 1, 2, 3)
        try lab.kill(3)
        let copy = disk.snapshot()
        try lab.start(3)
        try lab.create("b", on: 1, 2, 3)
        try lab.write("a", at: 1)
        try lab.kill(3)
        try lab.kill(1, 2)
        for restores in [true, false, true] {
            try lab.kill(3)
            for path in disk.snapshot().keys where restores { disk.setContents(of: path, to: copy[path]) }
            try lab.start(1, 2, 3)
            try lab.pass(seconds: 25)
            #expect(lab.places(of: "a") == [1, 2] && lab.places(of: "b") == [1, 2])
        }
        try lab.move("a", from: 3, to: 3)
        #expect(try lab.write("a", at: 3) == 2)
        #expect(try lab.world.host(3).host?.listAside().count == 1)
    }

    @Test("A replica keeps its committed entries when it returns to old copies that have elected a leader")
    func majorityOfOldCopies() throws {
        let lab = try HostLab(starting: [1, 2, 3])
        try lab.create("a", on: 1, 2, 3)
        try lab.kill(1, 2)
        let disks = [1, 2].map { lab.world.host($0).fileSystem }
        let copies = disks.map { $0.snapshot() }
        try lab.start(1, 2)
        try lab.pass(seconds: 10)
        for _ in 1...3 { try lab.write("a", at: 3) }
        try lab.pass(seconds: 3)
        let last = try lab.node("a", on: 3).status.last
        try lab.kill(1, 2, 3)
        for (disk, copy) in zip(disks, copies) {
            for path in disk.snapshot().keys { disk.setContents(of: path, to: copy[path]) }
        }
        try lab.start(1, 2)
        try lab.pass(seconds: 10)
        #expect(try lab.write("a", at: 1) == 1)
        try lab.start(3)
        #expect(try lab.node("a", on: 3).status.last == last)
    }

    @Test("An old copy of a sole voter does not serve, until an operator recovers a group that has no other replica")
    func oldSoleVoter() throws {
        let lab = try HostLab(starting: [1, 2])
        let disk = lab.world.host(1).fileSystem
        for name in ["moved", "alone"] { try lab.create(name, on: 1) }
        try lab.write("alone", at: 1)
        let copy = disk.snapshot()
        try lab.move("moved", from: 1, to: 2)
        try lab.pass(seconds: 1)
        try lab.kill(1)
        for path in disk.snapshot().keys { disk.setContents(of: path, to: copy[path]) }
        try lab.start(1)
        try lab.pass(seconds: 25)
        #expect(lab.places(of: "moved") == [2] && lab.places(of: "alone").isEmpty)
        try lab.recover("alone", on: 1)
        #expect(try lab.write("alone", at: 1) == 2)
    }

    @Test("A recovered replica that cannot start is not ended by the old majority")
    func recoveredCannotStart() throws {
        let lab = try HostLab(starting: [1, 2, 3])
        try lab.create("a", on: 1, 2, 3)
        try lab.kill(2, 3)
        try lab.recover("a", on: 1)
        try lab.write("a", at: 1)
        try lab.kill(1)
        var hooks = HostHooks<Chain>()
        hooks.observer = { _, _, _ in throw Unexpected("it cannot start") }
        lab.world.host(1).start(hooks)
        try lab.start(2, 3)
        try lab.pass(seconds: 30)
        try lab.kill(1)
        try lab.start(1)
        #expect(try lab.write("a", at: 1) == 2)
    }

    @Test("A forced deletion at superseded hosts also ends the recovered group")
    func forcedAfterRecovery() throws {
        let lab = try HostLab(starting: [1, 2, 3])
        try lab.create("a", on: 1, 2, 3)
        try lab.kill(2, 3)
        try lab.recover("a", on: 1)
        try lab.start(2, 3)
        try lab.kill(1)
        try lab.call(at: 2) { $0.delete("a", force: true, within: $1, $2) }
        try lab.start(1)
        #expect(lab.places(of: "a").isEmpty)
    }

    @Test(
        "The repair of a stopped replica survives a crash at any write of its host",
        arguments: [2, 4, 6, 8, 10, 12])
    func crashedRepair(changeCount: Int) throws {
        let lab = try HostLab(starting: [1, 2, 3])
        let host = lab.world.host(3)
        try lab.create("a", on: 1, 2, 3)
        host.failingGroups = ["a"]
        _ = try? lab.write("a", at: 1)
        try lab.pass(seconds: 5)
        (host.failingGroups, host.isExcused) = ([], true)
        host.fileSystem.stop(afterChanges: changeCount)
        host.host?.move("a", from: 3, to: 3, within: .seconds(10), HostCall { _ in })
        try lab.pass(seconds: 45)
        #expect(try lab.node("a", on: 1).status.configuration?.voters == [1, 2, 3])
    }

    @Test("A host without the oldest or the newest part of its log does not start", arguments: [true, false])
    func missingSegment(isOldest: Bool) throws {
        let lab = try HostLab(starting: [1])
        let host = lab.world.host(1)
        try lab.create("a", on: 1)
        while host.segments.count < 4 { try lab.write("a", at: 1, padding: 3000) }
        try lab.kill(1)
        #expect(try DirectoryCheck("/data", fileSystem: host.fileSystem).isWhole)
        for path in isOldest ? host.segments.prefix(1) : host.segments.suffix(2) { try host.fileSystem.remove(path) }
        #expect(try !DirectoryCheck("/data", fileSystem: host.fileSystem).isWhole)
        host.isExcused = true
        try lab.start(1)
        #expect(host.host == nil)
    }
}
