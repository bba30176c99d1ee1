import TestSupport
import Testing

@testable import Raft

private protocol Release: SendableMetatype { static var version: UInt32? { get } }
private enum NotOptedIn: Release { static let version: UInt32? = nil }
private enum From0: Release { static let version: UInt32? = 0 }
private enum From2: Release { static let version: UInt32? = 2 }

private struct Word: ReplicatedCommand {
    var text: String
    init(_ text: String) { self.text = text }
    func encode(into bytes: inout [UInt8]) { bytes += text.utf8 }
    init(decoding bytes: ArraySlice<UInt8>) { text = String(decoding: bytes, as: UTF8.self) }
}

/// Writes down every call, so a call that is lost, repeated or out of order changes its state.
private struct Journal<Program: Release>: StateMachine {
    static var appliesMembersFromVersion: UInt32? { Program.version }
    static var execution: StateMachineExecution { .inline }
    static var sessions: SessionSupport { .none }
    static var makesSnapshots: Bool { true }
    var lines: [String] = []
    /// Set to pretend a state in files.
    var lastApplied: LogID?
    var batchEnds: [UInt64] = []

    mutating func apply(_ word: Word, at id: LogID) -> Int {
        lines.append(word.text)
        return lines.count
    }

    mutating func apply(_ batch: CommandBatch<Word>, into outputs: inout [Int]) throws {
        try batch.forEachCommand { outputs.append(apply($0, at: $1)) }
        batchEnds.append(batch.through.index.rawValue)
    }

    mutating func applyMembers(_ members: ClusterConfiguration, at id: LogID) {
        lines.append(members.members.map { "\($0.id)" }.joined(separator: "+"))
    }

    func snapshot() -> StateSnapshot {
        StateSnapshot { [lines] write in try write(ArraySlice(lines.joined(separator: " ").utf8)) }
    }

    mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
        lines = String(decoding: try contents.all(), as: UTF8.self).split(separator: " ").map(String.init)
    }
}

@Suite("A state machine that applies the members")
struct AppliedMembersTests {
    private static func members(_ sets: [[NodeID]], leaving: [NodeID] = [], version: UInt32) throws
        -> ClusterConfiguration
    {
        try ClusterConfiguration(
            voterSets: sets, members: Set(sets.joined()).map { .init(id: $0, address: "n\($0):1") }, leaving: leaving,
            policy: .init(version: .newest, applicationVersion: version))
    }

    /// Node 4 is removed in version 1. In version 2, the removal of node 3 is undone once, and then completed.
    private static func history() throws -> EntryBatch {
        let leaving = try members([[1, 2, 3], [1, 2]], leaving: [3], version: 2)
        let configurations = [
            1: try members([[1, 2, 3, 4]], version: 0), 3: try members([[1, 2, 3]], version: 1),
            5: try members([[1, 2, 3]], version: 2), 7: leaving, 8: try members([[1, 2, 3]], version: 2),
            10: leaving, 11: try members([[1, 2]], version: 2),
        ]
        var builder = EntryBatch.Builder(first: 1, term: 1)
        for index in 1...12 {
            if let configuration = configurations[index] {
                builder.append(.configuration, configuration.encoded)
            } else {
                builder.append(.command, Array("c\(index)".utf8))
            }
        }
        return builder.finish()!
    }

    private static let linesFromVersion2 = ["c2", "c4", "1+2+3", "c6", "1+2+3", "1+2+3", "c9", "1+2+3", "1+2", "c12"]

    private func log(through last: LogIndex = 12) throws -> MemoryLogStore {
        let store = MemoryLogStore()
        try store.write([.append(try #require(try Self.history().prefix(through: last)))])
        return store
    }

    private func replay<Machine: StateMachine>(
        _ machine: sending Machine, snapshots: MemorySnapshotStore = MemorySnapshotStore(), through last: LogIndex = 12,
        settings: Configuration = Configuration(id: 1)
    ) throws -> Machine {
        let log = try log()
        let trial = try TrialReplay(log: log, recovered: log.open(), store: snapshots)
        return try trial.run(machine, from: trial.newest, through: last, settings: settings).state
    }

    private func snapshot<Machine: StateMachine>(of machine: sending Machine, through last: LogIndex) throws
        -> (store: MemorySnapshotStore, manifest: SnapshotManifest)
    {
        let log = try log(through: last)
        let store = MemorySnapshotStore()
        let manifest = try OfflineReplay.writeSnapshot(
            of: machine, log: log, recovered: log.open(), manifests: [], to: store,
            as: SnapshotID(builder: Incarnation(rawValue: 1), number: 1), settings: Configuration(id: 1))
        return (store, manifest)
    }

    @Test("It gets each configuration between the commands, from the entry that records its version")
    func wholeLog() throws {
        #expect(try replay(Journal<From2>()).lines == Self.linesFromVersion2)
        #expect(try replay(Journal<From0>()).lines.prefix(5) == ["1+2+3+4", "c2", "1+2+3", "c4", "1+2+3"])
    }

    @Test("A state machine that has not opted in gets no call, and its run is not cut")
    func notOptedIn() throws {
        let machine = try replay(Journal<NotOptedIn>())
        #expect(machine.lines == ["c2", "c4", "c6", "c9", "c12"])
        #expect(machine.batchEnds == [12])
    }

    @Test("An entry that it gets as members is in no batch")
    func batches() throws {
        #expect(try replay(Journal<From2>()).batchEnds == [1, 2, 3, 4, 6, 9, 12])
    }

    @Test("A snapshot after any entry leads to the same state, also one of the earlier program", arguments: 1...12)
    func fromSnapshot(index: Int) throws {
        let last = LogIndex(UInt64(index))
        let store =
            index < 5
            ? try snapshot(of: Journal<NotOptedIn>(), through: last).store
            : try snapshot(of: Journal<From2>(), through: last).store
        #expect(try replay(Journal<From2>(), snapshots: store).lines == Self.linesFromVersion2)
    }

    @Test("A state in files continues after any entry to the same state", arguments: 1...12)
    func fromFiles(index: Int) throws {
        let last = LogID(term: 1, index: LogIndex(UInt64(index)))
        let lines = try replay(Journal<From2>(), through: last.index).lines
        #expect(try replay(Journal<From2>(lines: lines, lastApplied: last)).lines == Self.linesFromVersion2)
    }

    @Test("The replay check of a start makes the same calls")
    func replayCheck() throws {
        let state = StateFingerprint(fields: [:])
        let mark = ReplayMark(entry: LogID(term: 1, index: 12), version: 2, state: state)
        var settings = Configuration(id: 1)
        settings.environment.replayCheck = ReplayCheck(earlier: mark, fingerprint: { _ in state }, save: { _ in })
        #expect(try replay(Journal<From2>(), through: 0, settings: settings).lines == Self.linesFromVersion2)
    }

    @Test("A state machine that opts in without the method stops, and says what it lacks")
    func missingMethod() {
        struct Forgetful: InMemoryStateMachine {
            static let appliesMembersFromVersion: UInt32? = 2
            func apply(_ word: Word, at id: LogID) {}
        }
        let error = #expect(throws: RaftError.self) { _ = try replay(Forgetful()) }
        #expect(error?.message.contains("implement applyMembers") == true)
    }

    @Test("A trap in the method keeps this build from applying, and blames no command")
    func trap() throws {
        struct Trapping: InMemoryStateMachine {
            static let appliesMembersFromVersion: UInt32? = 2
            func apply(_ word: Word, at id: LogID) {}
            func applyMembers(_ members: ClusterConfiguration, at id: LogID) { TrapScope.noteTrap() }
        }
        let ledger = TrapLedger([], build: "a", applied: nil, seed: 1) { _ in true }
        var settings = Configuration(id: 1)
        settings.environment.traps = ledger
        #expect(throws: RaftError.self) { _ = try replay(Trapping(), settings: settings) }
        #expect(ledger.stops(settings.cluster))
        #expect(ledger.held.map(\.subject.text) == ["applyMembers"])
    }

    // MARK: On nodes

    /// One member of a new cluster that begins with a snapshot, as after a restore or a recovery.
    private struct Disk {
        let log: MemoryLogStore
        let snapshots = MemorySnapshotStore()

        init(_ manifest: SnapshotManifest, state: any SnapshotReader) throws {
            let writer = try snapshots.begin(.own)
            try writer.write(try state.read(at: 0, maximumBytes: 1000)[...])
            try writer.commit(manifest)
            log = MemoryLogStore(incarnation: manifest.id.builder)
            try log.write([.hardState(HardState(currentTerm: manifest.last.term)), .reset(to: manifest.last)])
        }
    }

    /// Starts the members, proposes one command, and stops them. Returns the lines of each after the old cluster's.
    private func run(_ disks: [Disk], proposing text: String) throws -> [[String]] {
        let loop = ManualLoop()
        let network = LocalNetwork()
        let nodes = try disks.enumerated().map { position, disk in
            var settings = Configuration(id: NodeID(UInt64(position + 1)), cluster: "test")
            settings.applicationVersion = 2
            return try RaftNode(
                configuration: settings, machine: Journal<From2>(), store: disk.log,
                transport: network.transport(for: settings.id, on: loop),
                loops: NodeLoops(loop: loop, disk: loop, apply: loop, reads: loop), snapshots: disk.snapshots,
                peers: MemoryPeerMemory(),
                seed: settings.id.rawValue, logger: .silent)
        }
        for node in nodes { node.start { _ in } }
        loop.run()
        for _ in 1...1000 where !nodes.contains(where: { $0.status.role == .leader }) {
            loop.advance(.milliseconds(10))
        }
        try #require(nodes.first { $0.status.role == .leader }).propose(Word(text)) { _ in }
        loop.advance(.seconds(1))
        let lines = Locked<[[String]]>([])
        for node in nodes {
            node.read(.local) { machine in
                let own = machine.lines
                lines.withLock { $0.append(Array(own.dropFirst(Self.linesFromVersion2.count))) }
            } completion: { _ in
            }
        }
        loop.run()
        for node in nodes { node.stop { _ in } }
        loop.advance(.seconds(10))
        return lines.withLock { $0 }
    }

    @Test("After a recovery it gets the survivor once, before any command")
    func recovery() throws {
        let (source, state) = try snapshot(of: Journal<From2>(), through: 12)
        let survivor = Survivor(
            cluster: "test", node: 1, incarnation: Incarnation(rawValue: 1), hardState: HardState(currentTerm: 1),
            last: state.last, snapshot: nil, configuration: state.configuration,
            configurationID: state.configurationID)
        let plan = try RecoveryPlan(of: survivor, incarnation: Incarnation(rawValue: 7), mark: 9)
        let disk = try Disk(plan.manifest(of: state), state: source.reader(of: state.id))
        #expect(try run([disk], proposing: "a") == [["1", "a"]])
        #expect(try run([disk], proposing: "b") == [["1", "a", "b"]])
    }

    @Test("After a restore every member gets the new members before any command", arguments: [1, 3])
    func restore(count: UInt64) throws {
        let (source, state) = try snapshot(of: Journal<From2>(), through: 12)
        let ids = (1...count).map { NodeID($0) }
        let members = try ClusterConfiguration(voters: ids.map { .init(id: $0, address: "m\($0):1") })
        let disks = try ids.map { id in
            let plan = try RestorePlan(
                of: state, cluster: "test", node: id, members: members,
                incarnation: Incarnation(rawValue: 10 + id.rawValue))
            return try Disk(plan.manifest, state: source.reader(of: state.id))
        }
        let lines = try run(disks, proposing: "a")
        #expect(lines.count == ids.count && Set(lines).count == 1)
        #expect(lines.first?.first == (count == 1 ? "1" : "1+2+3"))
        #expect(lines.first?.contains("a") == true)
    }

    @Test("A node refuses a first version that its program does not have")
    func versionTooHigh() {
        let loop = ManualLoop()
        let error = #expect(throws: RaftError.self) {
            _ = try RaftNode(
                configuration: Configuration(id: 1), machine: Journal<From2>(), store: MemoryLogStore(),
                transport: LocalNetwork().transport(for: 1, on: loop),
                loops: NodeLoops(loop: loop, disk: loop, apply: loop, reads: loop), snapshots: nil,
                peers: MemoryPeerMemory())
        }
        #expect(error?.message.contains("raise applicationVersion") == true)
    }
}
