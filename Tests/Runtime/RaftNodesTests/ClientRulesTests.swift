import RaftNodes
import RaftProtocol
import RaftTransport
import Testing

private struct Booth: NodeProgram, Codable {
    struct Vote: ReplicatedCommand, Codable {}
    struct Count: Query {
        func answer(from booth: Booth) -> Int { booth.count }
    }
    var count = 0

    mutating func apply(_ vote: Vote, at id: LogID) { count += 1 }

    static func configure(options: inout NodeOptions<Booth>, node: inout Configuration) {
        options.clients.allowCommands { _, caller in caller.name == "ann" }
        options.clients.allow(Count.self)
    }
}

@Suite("The rules of a program for its clients")
struct ClientRulesTests {
    private let rules = ClientRules(of: Booth.self)

    @Test("They are those that the program configures")
    func configured() throws {
        try rules.admit(.init(), from: Principal(uri: "raft://test/client/ann"), in: "")
        #expect(throws: ClientRefusal.self) {
            try rules.admit(.init(), from: Principal(uri: "raft://test/client/bob"), in: "")
        }
    }

    /// A node asks the method before it reads the request. A `TestCluster` has only the rules.
    @Test("They admit the same roles as the methods")
    func roles() throws {
        var rules = rules
        rules.allowCommands()
        let count = try rules.query(named: Booth.Count.queryName, in: "")
        let query = try CodedValue.message(Booth.Count())
        for role in CertificateRole.allCases {
            let caller = try Principal(cluster: "test", certificateRole: role, name: "1")
            let mayWrite = (try? rules.admit(.init(), from: caller, in: "")) != nil
            let mayAsk = (try? count.admit(query, [], caller, "")) != nil
            #expect(mayWrite == ClientMethods.propose.admits(caller))
            #expect(mayAsk == ClientMethods.ask.admits(caller))
        }
    }
}
