import Foundation
import RaftStorage
import TestSupport
import Testing

@testable import RaftActors
@testable import RaftNodes

private struct Doubling: StateMachine, Codable {
    var total = 0
    mutating func apply(_ command: Counter.Add, at id: LogID) -> Int {
        total += 2 * command.amount
        return total
    }
}

private struct Noted: StateMachine, Codable {
    var total = 0
    var note: String?
    mutating func apply(_ command: Counter.Add, at id: LogID) -> Int {
        total += command.amount
        note = "used"
        return total
    }
}

private struct Labelled: StateMachine, Codable {
    var total = 0
    var label = "none"
    mutating func apply(_ command: Counter.Add, at id: LogID) -> Int {
        total += command.amount
        return total
    }
}

/// Has the state of a `Counter`, but other replies.
private struct Rounding: StateMachine, Codable {
    var total = 0
    mutating func apply(_ command: Counter.Add, at id: LogID) -> Int {
        total += command.amount
        return total / 10
    }
}

/// Has a large state, and adds `factor` times the amount.
private struct Bulky: StateMachine, Codable {
    static let factor = Locked(1)
    var total = 0
    var ballast = [UInt8](repeating: 0, count: 100_000)
    mutating func apply(_ command: Counter.Add, at id: LogID) -> Int {
        total += Self.factor.withLock { $0 } * command.amount
        return total
    }
}

/// Replies with 1 if it was restored from a snapshot of this program.
private struct Origin: InMemoryStateMachine {
    static var makesSnapshots: Bool { true }
    var isOfThisProgram = false
    func apply(_ command: Counter.Add, at id: LogID) -> Int { isOfThisProgram ? 1 : 0 }
    func snapshot() -> StateSnapshot { StateSnapshot { try $0([1]) } }
    mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
        _ = try contents.all()
        isOfThisProgram = contents.isOfThisProgram
    }
}

private struct Announcing: ReplicatedApplication, Codable {
    typealias Effect = Int
    mutating func apply(_ command: Counter.Add, in context: inout Context) -> Int {
        context.request(command.amount)
        return 0
    }
}

@Suite("Old data under a new program", .live, .timeLimit(.minutes(20)))
struct ReplayTests {
    private let lab: RuntimeLab
    init() throws { lab = try RuntimeLab() }

    private var mark: String { lab.data(1) + "/applied" }
    private func hasWarned(_ text: String) -> Bool { lab.warnings.withLock { $0.contains { $0.contains(text) } } }

    /// Starts the node, adds one, and stops it.
    @discardableResult
    private func add<Machine: StateMachine>(
        _ machine: sending Machine, version: UInt32 = 0, accepts: Bool = false, policy: SnapshotPolicy = .manual,
        snapshots: Bool = false, holds: Bool = false
    ) async throws -> Int where Machine.Command == Counter.Add, Machine.Output == Int {
        let configure: (inout Configuration) -> Void = {
            RuntimeLab.quick(&$0)
            ($0.applicationVersion, $0.acceptsChangedReplay, $0.snapshotPolicy) = (version, accepts, policy)
            $0.raisesClusterVersion = !holds
        }
        return try await withRaftNode(
            id: 1, directory: lab.data(1), machine: machine, listen: "127.0.0.1:0", tls: lab.files(1),
            members: [1: "127.0.0.1:9"],
            configure: configure, logger: lab.logger
        ) { node in
            let total = try await RuntimeLab.propose(.init(amount: 1), node)
            if snapshots { try await node.triggerSnapshot() }
            return total
        }
    }

    /// Starts the node, waits until it is closed, and returns why.
    private func reasonOfClosing(_ machine: sending some StateMachine) async throws -> String {
        try await withRaftNode(
            id: 1, directory: lab.data(1), machine: machine, listen: "127.0.0.1:0", tls: lab.files(1),
            members: [1: "127.0.0.1:9"], configure: RuntimeLab.quick, logger: lab.logger
        ) { node in
            while !node.gate.isOutvoted { try await Task.sleep(for: .milliseconds(10)) }
            return node.gate.reason ?? ""
        }
    }

    @Test("A program that reaches another state does not start, however often it tries, and the earlier one does")
    func refused() async throws {
        try await add(Counter())
        for _ in 1...2 {
            let error = await #expect(throws: RaftError.self) { try await add(Doubling(), version: 2) }
            #expect(error?.code == .stateMachine && error?.message.contains("differs in: total") == true)
        }
        #expect(try await add(Counter()) == 2)
    }

    @Test("Another initial state is refused although a snapshot hides it, until it is accepted")
    func initialState() async throws {
        try await add(Counter(), snapshots: true)
        let error = await #expect(throws: RaftError.self) { try await add(Doubling(total: 5), version: 2) }
        #expect(error?.message.contains("begins with total = 5 instead of 0") == true)
        #expect(try await add(Doubling(total: 5), version: 2, accepts: true) == 3)
        try Data("damaged".utf8).write(to: URL(filePath: lab.data(1) + "/release"))
        #expect(try await add(Doubling(), version: 3) == 5 && hasWarned("does not compare"))
    }

    @Test("A recovery checks its replay, too")
    func recovery() async throws {
        let members: InitialMembers = [1: "127.0.0.1:9", 2: try DurableNodeTests().freeAddresses(1)[0]]
        // The second member never runs, so a mark has to be made up.
        let status = try await lab.run(members: members) { node in
            try await node.until { $0.durableIndex >= 1 }
            return node.status
        }
        let file = ReplayMarkFile(in: lab.data(1), of: status.incarnation)
        file.set(ReplayMark(entry: status.last, version: 0, state: .of(Doubling(total: 5))))
        try file.flush()
        try RecoveryOrder(from: lab.data(1), into: lab.data(9), address: nil).write()
        let error = await #expect(throws: RaftError.self) {
            try await withRaftNode(
                id: 1, directory: lab.data(9), machine: Counter(), listen: "127.0.0.1:0", tls: lab.files(1),
                members: members, logger: lab.logger
            ) { _ in }
        }
        #expect(error?.message.contains("differs in: total") == true)
    }

    @Test("The clean stop of a faulty release does not leave its state to the earlier one")
    func goingBack() async throws {
        try await add(Counter(), snapshots: true)
        #expect(try await add(Doubling(), version: 2, policy: SnapshotPolicy(), holds: true) == 3)
        let error = await #expect(throws: RaftError.self) { try await add(Counter()) }
        #expect(error?.message.contains("If you go back") == true)
        #expect(try await add(Counter(), accepts: true) == 3)
    }

    @Test("An intended change must be accepted once")
    func accepted() async throws {
        try await add(Counter())
        #expect(try await add(Doubling(), version: 2, accepts: true) == 4 && hasWarned("differs in: total"))
        #expect(try await add(Doubling(), version: 3) == 6)
    }

    @Test("The same program serves nothing if its replay differs, until a start reaches the earlier state")
    func sameProgram() async throws {
        try await add(Counter())
        for _ in 1...2 { #expect(try await reasonOfClosing(Doubling()).contains("differs in: total")) }
        #expect(hasWarned("is not deterministic"))
        #expect(try await add(Counter()) == 2)
    }

    @Test("The same program with a large state is closed after its start, and another is still refused")
    func largeState() async throws {
        try await add(Bulky(), snapshots: true)
        try await add(Bulky())
        #expect(try await add(Bulky()) == 3 && !hasWarned("another state"))
        Bulky.factor.withLock { $0 = 2 }
        let error = await #expect(throws: RaftError.self) { try await add(Bulky(), version: 2) }
        #expect(error?.message.contains("differs in: total") == true)
        #expect(try await reasonOfClosing(Bulky()).contains("differs in: total"))
    }

    @Test("A program recognizes its own snapshots, and not those of another version that it has started from")
    func ownSnapshots() async throws {
        try await add(Origin(), snapshots: true)
        #expect(try await add(Origin()) == 1)
        #expect(try await add(Origin(), version: 2) == 0)
        #expect(try await add(Origin(), version: 2, snapshots: true) == 0)
        #expect(try await add(Origin(), version: 2) == 1)
    }

    @Test("Neither a new optional field nor a damaged mark keeps a node from starting")
    func noAlarm() async throws {
        try await add(Counter(), snapshots: true)
        #expect(try await add(Noted(), version: 2) == 2 && !hasWarned("another state"))
        try Data(contentsOf: URL(filePath: mark)).dropLast().write(to: URL(filePath: mark))
        #expect(try await add(Noted(), version: 2) == 3 && hasWarned("cannot check"))
    }

    @Test(
        "A replay of a directory finds changes that a snapshot would hide, also without a mark",
        arguments: [true, false])
    func directory(hasMark: Bool) async throws {
        try await add(Counter(), snapshots: true)
        if !hasMark { try FileManager.default.removeItem(atPath: mark) }
        let changed = #expect(throws: RaftError.self) { try replayRaftDirectory(lab.data(1)) { Doubling() } }
        #expect(changed?.message.contains("differs in: total") == true)
        let unreadable = #expect(throws: RaftError.self) { try replayRaftDirectory(lab.data(1)) { Labelled() } }
        #expect(unreadable?.message.contains("label") == true)
        let replay = try replayRaftDirectory(lab.data(1)) { Counter() }
        #expect(replay.state.total == 1 && replay.comparedEntry != nil && replay.entryCount > 1)
        #expect(try await add(Counter()) == 2)
    }

    @Test("A replay of a directory finds a changed reply")
    func changedReply() async throws {
        try await withRaftNode(
            id: 1, directory: lab.data(1), machine: Counter(), listen: "127.0.0.1:0", tls: lab.files(1),
            members: [1: "127.0.0.1:9"], configure: RuntimeLab.quick, logger: lab.logger
        ) { node in
            let id = try await node.writeWithID(.init(amount: 1)).id
            // The seal follows.
            try await node.until { $0.lastApplied > id.index }
        }
        let error = #expect(throws: RaftError.self) { try replayRaftDirectory(lab.data(1)) { Rounding() } }
        #expect(error?.message.contains("does not give the leader's answer") == true)
    }

    @Test("A replay of a directory lists the effects that would run")
    func effects() async throws {
        try await withRaftNode(
            id: 1, directory: lab.data(1), machine: Announcing(), listen: "127.0.0.1:0", tls: lab.files(1),
            members: [1: "127.0.0.1:9"], configure: RuntimeLab.quick, logger: lab.logger
        ) { node in
            try await node.state.until { _ in true }
            try await node.propose(.init(amount: 7))
        }
        #expect(try replayRaftDirectory(lab.data(1)) { Announcing() }.pendingEffects.map(\.effect) == [7])
    }

    @Test("Clean stops leave a snapshot, and at most two")
    func cleanStop() async throws {
        // A stop gives up on its snapshot if the machine is very busy.
        var (seen, files) = (Set<String>(), [String]())
        for _ in 1...20 where seen.count < 3 || files.count > 2 {
            try await add(Counter(), policy: SnapshotPolicy())
            files = try FileManager.default.contentsOfDirectory(atPath: lab.data(1) + "/snapshots")
            seen.formUnion(files)
        }
        #expect(seen.count >= 3 && files.count <= 2)
    }

    @Test("Only a clear no leaves the version free to rise")
    func holding() {
        #expect(![nil, "", "0", "False", " no"].contains(where: Configuration.pinsVersion))
        #expect(["1", "true", "2"].map(Configuration.pinsVersion) == [true, true, true])
    }
}
