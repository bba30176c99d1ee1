import Raft
import RaftApplication
import Testing

@testable import RaftSimulation

private struct Note: ReplicatedCommand, Codable { var text: String }

/// Its outputs are the number of notes.
private struct Notes: StateMachine, Codable {
    private(set) var texts: [String] = []

    mutating func apply(_ note: Note, at id: LogID) -> Int {
        texts.append(note.text)
        return texts.count
    }
}

/// Tells the test when it applies a command.
private struct WatchedNotes: InMemoryStateMachine {
    let onApply: @Sendable () -> Void
    private(set) var count = 0

    mutating func apply(_ note: Note, at id: LogID) -> Int {
        onApply()
        count += 1
        return count
    }
}

private struct UnencodedNotes: StateMachine, Codable {
    private(set) var count = 0

    mutating func apply(_ note: Note, at id: LogID) -> (count: Int, text: String) {
        count += 1
        return (count, note.text)
    }
}

private struct CheckedNotes: StateMachine, Codable {
    enum Problem: Error, Codable { case empty }

    func apply(_ note: Note, at id: LogID) -> Result<Int, Problem> {
        note.text.isEmpty ? .failure(.empty) : .success(note.text.count)
    }
}

private struct SignedNotes: ReplicatedApplication, Codable {
    private(set) var callers: [String: String] = [:]

    mutating func apply(_ note: Note, in context: inout Context) { callers[note.text] = context.caller ?? "nobody" }
}

private struct Author: Query {
    struct Missing: Error {}
    var text: String

    func answer(from notes: SignedNotes) throws -> String {
        guard let caller = notes.callers[text] else { throw Missing() }
        return caller
    }
}

private struct AllNotes: Query {
    func answer(from notes: SignedNotes) -> Int { notes.callers.count }
}

private func code(_ body: () throws -> some Any) -> RaftError.Code? {
    do { _ = try body() } catch { return (error as? RaftError)?.code }
    return nil
}

@Suite("Writes and queries of a test")
struct TestClusterCallTests {
    private let ann = "raft://test/client/ann"

    @Test("A write is applied once if the leader crashes between applying and answering")
    func retried() throws {
        let isApplied = Locked(false)
        let cluster = try TestCluster { WatchedNotes { isApplied.withLock { $0 = true } } }
        let leader = try cluster.leader()
        let follower = try #require(cluster.guest.members.filter { $0.key != leader }.min { $0.key < $1.key }).value
        let term = try #require(cluster.simulation.node(leader)?.termAsLeader)
        let answer = Locked<Result<SimulatedMember<WatchedNotes>.Written, RaftError>?>(nil)

        cluster.simulation.network.gate = { traffic, _ in
            traffic.from != leader || traffic.kind != .forwardReplies || !isApplied.withLock { $0 }
        }
        follower.write(Note(text: "a"), nil, nil, .seconds(30), true) { result in answer.withLock { $0 = result } }
        try cluster.run(within: .seconds(10)) { isApplied.withLock { $0 } }
        try cluster.crash(leader)
        #expect(answer.withLock { $0 == nil })

        try cluster.advance(by: .seconds(10))
        let written = try #require(answer.withLock { $0 }).get()
        #expect(written.output == 1)
        #expect(written.id?.term == term)
        #expect(follower.node.status.sessions.repeated == 1)
        #expect(try cluster.queryEverywhere { $0.count } == [1, 1])
    }

    @Test("A test can take a node away before it has waited for the first leader", arguments: [true, false])
    func earlyFault(crashes: Bool) throws {
        let cluster = try TestCluster { WatchedNotes {} }
        if crashes { try cluster.crash(3) } else { try cluster.isolate(3) }
        #expect(try cluster.write(Note(text: "a")) == 1)
    }

    @Test("Faults repeat no command, and lose none that was acknowledged", arguments: 1...4 as ClosedRange<UInt64>)
    func faults(seed: UInt64) throws {
        let cluster = try TestCluster(seed: seed) { Notes() }
        let acknowledged = try cluster.runWithFaults(for: .seconds(20)) { Note(text: "\($0.next())") }
        let texts = try cluster.query { $0.texts }
        #expect(!acknowledged.isEmpty)
        #expect(Set(texts).count == texts.count)
        #expect(acknowledged.allSatisfy { texts[$0.output - 1] == $0.command.text })
    }

    @Test("Writes go to every member, each in a session of its own")
    func sessions() throws {
        let cluster = try TestCluster { Notes() }
        for count in 1...20 { #expect(try cluster.write(Note(text: "a")) == count) }
        #expect(try cluster.guest.members[cluster.leader()]?.node.status.sessions.sessions == 3)
    }

    @Test("Calls avoid a member that is isolated, and time out without a quorum")
    func quorum() throws {
        let cluster = try TestCluster { Notes() }
        try cluster.isolate(cluster.leader())
        for count in 1...10 { #expect(try cluster.write(Note(text: "a")) == count) }

        try cluster.crash(cluster.leader())
        #expect(code { try cluster.write(Note(text: "b"), timeout: .seconds(2)) } == .deadlineExceeded)
        #expect(code { try cluster.query(timeout: .seconds(2)) { $0.texts } } == .deadlineExceeded)
    }

    @Test("A read at the id of a write sees it")
    func withID() throws {
        let cluster = try TestCluster { Notes() }
        let (output, id) = try cluster.writeWithID(Note(text: "a"))
        #expect(output == 1)
        #expect(try cluster.query(.atLeast(id.index)) { $0.texts } == ["a"])
    }

    @Test("An output that is a Result comes back as it is")
    func result() throws {
        let cluster = try TestCluster { CheckedNotes() }
        #expect(try cluster.write(Note(text: "tea")) == .success(3))
        #expect(try cluster.write(Note(text: "")) == .failure(.empty))
    }

    @Test("A machine whose output cannot be encoded takes the commands of a test, but none of clients")
    func unencoded() throws {
        let cluster = try TestCluster { UnencodedNotes() }
        #expect(try cluster.write(Note(text: "a")).text == "a")
        try cluster.crash(cluster.leader())
        #expect(try cluster.write(Note(text: "b")).count == 2)
        #expect(try !cluster.runWithFaults(for: .seconds(5)) { _ in Note(text: "c") }.isEmpty)

        cluster.clients = ClientRules()
        cluster.clients?.allowCommands()
        #expect(code { try cluster.write(Note(text: "d"), as: ann) } == .invalidConfiguration)
    }

    @Test("Generic code gets the cluster of an application, also with two releases")
    func generic() throws {
        func clusters<Machine>(_ machine: @escaping () -> sending Machine) throws -> [TestCluster<Machine>] {
            let release = TestRelease(version: 1, machine: machine)
            return [try TestCluster(machine: machine), try TestCluster(from: release, to: release)]
        }
        for cluster in try clusters({ Reminders() }) {
            try cluster.write(.set("a", after: .seconds(5)))
            try cluster.advance(by: .seconds(6))
            #expect(cluster.effects.map(\.effect) == ["a"])
        }
    }

    @Test("Without rules, any caller may call, and an application sees it")
    func withoutRules() throws {
        let cluster = try TestCluster { SignedNotes() }
        try cluster.write(Note(text: "a"), as: "ann")
        #expect(try cluster.query(Author(text: "a"), as: "bob") == "ann")
        #expect(throws: Author.Missing.self) { try cluster.query(Author(text: "b")) }
    }

    @Test("A client's command needs the role client and the consent of the rules")
    func commandRules() throws {
        let cluster = try TestCluster { SignedNotes() }
        cluster.clients = ClientRules()
        #expect(code { try cluster.write(Note(text: "ann"), as: ann) } == .notAuthorized)

        cluster.clients?.allowCommands { note, caller in note.text == caller.name }
        #expect(code { try cluster.write(Note(text: "bob"), as: ann) } == .notAuthorized)
        for role in ["client-read", "admin", "observer"] {
            #expect(code { try cluster.write(Note(text: "ann"), as: "raft://test/\(role)/ann") } == .notAuthorized)
        }
        #expect(code { try cluster.write(Note(text: "ann"), as: "ann") } == .transport)
        #expect(try cluster.query(AllNotes()) == 0)

        try cluster.write(Note(text: "ann"), as: ann)
        try cluster.write(Note(text: "own"))
        #expect(try cluster.query { $0.callers } == ["ann": ann, "own": "nobody"])
    }

    @Test("A client's query must be listed, and needs a role that reads and the consent of its rule")
    func queryRules() throws {
        let cluster = try TestCluster { SignedNotes() }
        cluster.clients = ClientRules()
        cluster.clients?.allow(Author.self) { query, caller in query.text == caller.name }
        try cluster.write(Note(text: "ann"))

        #expect(try cluster.query(Author(text: "ann"), as: ann) == "nobody")
        #expect(try cluster.query(Author(text: "ann"), as: "raft://test/client-read/ann") == "nobody")
        #expect(code { try cluster.query(Author(text: "ann"), as: "raft://test/admin/ann") } == .notAuthorized)
        #expect(code { try cluster.query(Author(text: "bob"), as: ann) } == .notAuthorized)
        #expect(code { try cluster.query(AllNotes(), as: ann) } == .invalidConfiguration)
    }
}
