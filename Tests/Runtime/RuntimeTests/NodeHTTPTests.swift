import Foundation
import RaftActors
import ServiceLifecycle
import TestSupport
import Testing

@testable import Raft

private struct Purse: ReplicatedApplication, Codable {
    struct Pay: ReplicatedCommand, Codable {
        var account: String
        var amounts: [Int]?
        var smudge: Smudge?
    }
    struct Smudge: Codable {
        init(from decoder: any Decoder) throws {
            TrapScope.noteTrap()
            throw CancellationError()
        }
    }
    struct Balance: Query {
        var account: String
        func answer(from purse: Purse) throws -> Int {
            guard account != "closed" else { throw Unexpected("this account is closed") }
            return purse.balances[account, default: 0]
        }
    }
    struct Twice: Query {
        var time: Duration
        var smudge: Smudge?
        func answer(from purse: Purse) -> Duration { time * 2 }
    }
    typealias EmittedEvent = String
    var balances: [String: Int] = [:]

    mutating func apply(_ pay: Pay, in context: inout Context) -> String {
        balances[pay.account, default: 0] += pay.amounts?.reduce(0, +) ?? 1
        context.emit(pay.account)
        return "\(balances[pay.account, default: 0]) \(context.caller ?? "nobody")"
    }
}

private struct Door: StateMachine, Codable {
    enum Command: ReplicatedCommand, Codable { case open, close }
    enum Refusal: Error, Codable { case alreadyOpen }
    var isOpen = false

    mutating func apply(_ command: Command, at id: LogID) -> Result<Void, Refusal> {
        if command == .open, isOpen { return .failure(.alreadyOpen) }
        isOpen = command == .open
        return .success(())
    }
}

/// Its output has an encoding of its own, and no JSON.
private struct Stamper: StateMachine, Codable {
    struct Stamp: ReplicatedOutput {
        init() {}
        init(decoding bytes: ArraySlice<UInt8>) {}
        func encode(into bytes: inout [UInt8]) {}
    }
    var count = 0

    mutating func apply(_ command: Counter.Add, at id: LogID) -> Stamp {
        count += 1
        return Stamp()
    }
}

extension Transcript {
    fileprivate var status: Int? { Int(text.dropFirst("HTTP/1.1 ".count).prefix(3)) }
    fileprivate var body: String {
        (text.components(separatedBy: "\r\n\r\n").last ?? "").trimmingCharacters(in: .newlines)
    }
}

@Suite("Calls to a node over HTTP", .loopbackRange, .serialized, .timeLimit(.minutes(20)))
struct NodeHTTPTests {
    private let patience = Duration.seconds(300)
    private let ip = "127.96.\(Int.random(in: 0...255)).\(Int.random(in: 1...254))"
    private let lab: RuntimeLab
    private let ann: TLSFiles

    init() throws {
        lab = try RuntimeLab()
        ann = try lab.issue("test/client/ann", at: ip)
    }

    private func address(_ id: NodeID) -> String { "\(ip):2300\(id)" }
    private func audit(_ id: NodeID) -> String { lab.directory.file("audit-\(id)") }

    /// Each client may use the account of its name.
    private var rules: ClientRules<Purse> {
        var rules = ClientRules<Purse>()
        rules.allowCommands { $0.account == $1.name }
        rules.allow(Purse.Balance.self) { $0.account == $1.name || $0.account == "closed" }
        rules.allow(Purse.Twice.self)
        rules.allowEvents { $0 == $1.name }
        return rules
    }

    private func options<Machine>(_ id: NodeID, _ rules: ClientRules<Machine>) -> NodeOptions<Machine> {
        var options = NodeOptions<Machine>()
        options.clients = rules
        options.audit = audit(id)
        options.limits.handshakeTimeout = patience
        return options
    }

    private func node<Machine: StateMachine>(
        id: NodeID = 1, of count: UInt64 = 1, _ machine: sending Machine, _ rules: ClientRules<Machine>,
        _ body: @escaping @Sendable (RaftNode<Machine>) async throws -> Void
    ) async throws {
        try await withRaftNode(
            id: id, directory: lab.data(id), machine: machine, listen: address(id),
            tls: lab.issue("test/peer/\(id)", at: ip),
            members: InitialMembers((1...count).map { (NodeID($0), address(NodeID($0))) }), options: options(id, rules),
            configure: RuntimeLab.quick, logger: lab.logger, body)
    }

    private func cluster(_ body: @escaping @Sendable ([RaftNode<Purse>]) async throws -> Void) async throws {
        try await node(id: 1, of: 3, Purse(), rules) { first in
            try await node(id: 2, of: 3, Purse(), rules) { second in
                try await node(id: 3, of: 3, Purse(), rules) { try await body([first, second, $0]) }
            }
        }
    }

    private func get(_ path: String, as tls: TLSFiles? = nil) async throws -> Transcript {
        try await lab.send("GET \(path) HTTP/1.1\r\n\r\n", as: tls ?? ann, to: address(1), within: patience)
    }

    private func post(
        _ path: String, _ body: String = "", field: String = "Connection: close", as tls: TLSFiles? = nil,
        to id: NodeID = 1
    ) async throws -> Transcript {
        let lines = [
            "POST \(path)?timeout=60 HTTP/1.1", "Content-Type: application/json", field,
            "Content-Length: \(body.utf8.count)", "", body,
        ]
        return try await lab.send(lines.joined(separator: "\r\n"), as: tls ?? ann, to: address(id), within: patience)
    }

    private func askJSON(_ name: String, _ json: String, as tls: TLSFiles) async throws -> String {
        let request = AskRequest(name: name, query: Array(json.utf8), consistency: .linearizable).encoded()
        return try await withAdminClient(endpoints: [address(1)], tls: tls) { client in
            try await client.router.call(ClientMethods.askJSON, request, isRead: true, patience) {
                bytes throws(RPCStatus) in String(decoding: try AskResponse(decoding: bytes).answer, as: UTF8.self)
            }
        }
    }

    private let own = #"{"account":"ann"}"#

    @Test("Every member serves calls, and gives the caller's identity to the rules, the context and the audit log")
    func identity() async throws {
        let bob = try lab.issue("test/client/bob", at: ip)
        try await cluster { _ in
            for id in [1, 2, 3] as [NodeID] {
                #expect(try await post("/commands", own, to: id).body == #""\#(id) raft://test/client/ann""#)
                #expect(try await post("/queries/Balance", own, to: NodeID(id.rawValue % 3 + 1)).body == "\(id)")
                #expect(try await post("/commands", own, as: bob, to: id).status == 403)
                #expect(try await post("/queries/Balance", own, as: bob, to: id).status == 403)
                for part in ["may not send this command", "may not ask this Balance", #""address":"127."#] {
                    try await eventually("node \(id) audits: \(part)", limit: patience) {
                        try String(contentsOfFile: audit(id), encoding: .utf8).split(separator: "\n").contains {
                            $0.contains("raft://test/client/bob") && $0.contains("serial") && $0.contains(part)
                        }
                    }
                }
            }
            #expect(try await post("/queries/Balance", own).body == "3")
        }
    }

    @Test("After a trap in the rule for events, which all members run at once, those that take turns end in turn")
    func trapInRule() async throws {
        try await cluster { nodes in
            let node = nodes[2]
            try await node.write(.init(account: "ann"), timeout: patience)
            // As on a host. A single node has no other groups to protect.
            node.traps?.takeTurn(as: 3, among: try #require(node.status.configuration))
            let pause = Locked(Duration.zero)
            let request = EventRequest(
                after: .start, filter: { _ in TrapScope.noteTrap { length in pause.withLock { $0 = length } } },
                waits: false, isLinearizable: true, timeout: patience)
            _ = try await node.eventFeed().read(request, on: node.loop, onShutdown: { _ in })
            #expect(pause.withLock { $0 } > .zero)
        }
    }

    @Test("A removed member sends its callers away without further attempts")
    func removed() async throws {
        try await cluster { nodes in
            try await eventually("node 3 is removed", limit: patience) {
                for node in nodes { _ = try? await node.membership.remove(3) }
                return nodes[2].status.isRemoved
            }
            let answer = try await post("/queries/Balance", own, to: 3)
            #expect(answer.status == 503 && answer.body.contains("call another node"))
        }
    }

    @Test("A command with a key is applied once at any member, and the key belongs to its caller")
    func keys() async throws {
        let bob = try lab.issue("test/client/bob", at: ip)
        let key = "Idempotency-Key: order 1"
        try await cluster { _ in
            for id in [1, 2, 3] as [NodeID] {
                #expect(try await post("/commands", own, field: key, to: id).body == #""1 raft://test/client/ann""#)
            }
            let other = try await post("/commands", #"{"account":"ann","amounts":[5]}"#, field: key)
            #expect(other.status == 422 && other.body.contains("keyReused"), "\(other.text)")
            #expect(try await post("/commands", #"{"account":"bob"}"#, field: key, as: bob).status == 200)
            #expect(try await post("/queries/Balance", own).body == "1")
        }
    }

    @Test("A reader gets its own events, passes those of others, and resumes at another member")
    func events() async throws {
        let bob = try lab.issue("test/client/bob", at: ip)
        @Sendable func values(_ name: String, in stream: Transcript) -> [String] {
            stream.text.split(whereSeparator: \.isNewline).filter { $0.hasPrefix("\(name): ") }
                .map { String($0.dropFirst(name.count + 2)) }
        }
        try await cluster { _ in
            _ = try await post("/commands", own)
            let stream = try await get("/events?after=start")
            _ = try await post("/commands", #"{"account":"bob"}"#, as: bob)
            try await eventually("it passes the hidden event", limit: patience) { stream.text.contains("id: 2-") }
            _ = try await post("/commands", own)
            try await eventually("it has both", limit: patience) { values("data", in: stream).count == 2 }
            #expect(values("data", in: stream) == [#""ann""#, #""ann""#])

            let request = "GET /events?after=start HTTP/1.1\r\nLast-Event-ID: \(values("id", in: stream)[0])\r\n\r\n"
            let resumed = try await lab.send(request, as: ann, to: address(2), within: patience)
            try await eventually("it has the rest", limit: patience) { resumed.text.contains("id: 3-") }
            #expect(values("data", in: resumed).count == 1)
        }
    }

    @Test("Commands are applied once, and a stream goes on, while the leadership moves and the leader stops")
    func elections() async throws {
        try await cluster { nodes in
            let stream = try await post("/queries/Balance", own, field: "Accept: text/event-stream")
            let replies = Locked<[String]>([])
            let isOver = Locked(false)
            func awaitMoreReplies() async throws {
                let count = replies.withLock { $0.count }
                try await eventually("calls go on", limit: patience) { replies.withLock { $0.count } > count + 4 }
            }
            try await withThrowingDiscardingTaskGroup { tasks in
                defer { isOver.withLock { $0 = true } }
                for id in [1, 1, 2, 2] as [NodeID] {
                    tasks.addTask {
                        while !isOver.withLock({ $0 }) {
                            let reply = try await post("/commands", own, to: id).body
                            replies.withLock { $0.append(reply) }
                        }
                    }
                }
                for target in [nodes[0], nodes[1], nodes[2]] {
                    try await awaitMoreReplies()
                    try await eventually("node \(target.status.id) leads", limit: patience) {
                        let leader = nodes.first { $0.status.role == .leader }
                        _ = try? await leader?.leadership.transfer(to: target.status.id)
                        return target.status.role == .leader
                    }
                }
                await nodes[2].stop()
                try await awaitMoreReplies()
            }
            let all = replies.withLock { $0 }
            #expect(Set(all) == Set((1...all.count).map { #""\#($0) raft://test/client/ann""# }))
            #expect(try await post("/queries/Balance", own).body == "\(all.count)")
            try await eventually("the stream has it", limit: patience) { stream.text.contains("data: \(all.count)\n") }
        }
    }

    @Test("A wrong request gets its status and reason, and changes nothing")
    func refusals() async throws {
        let reader = try lab.issue("test/client-read/ann", at: ip)
        try await node(Purse(), rules) { _ in
            let cases: [(answer: Transcript, status: Int, part: String)] = try await [
                (get("/"), 200, #"{"commands":true,"queries":["Balance","Twice"]}"#),
                (post("/queries/Twice", #"{"time":"45m"}"#, as: reader), 200, #""1h30m""#),
                (post("/commands", own, as: reader), 403, "notAuthorized"),
                (post("/commands", #"{"account":"ann","amounts":[1,"x"]}"#), 400, #""field":["amounts",1]"#),
                (post("/commands", #"{"account":"ann","amount":1}"#), 400, "invalidJSON"),
                (get("/events?after=7"), 400, "invalidParameter"),
                (get("/events?after=1-0000000000000001"), 410, "historyReplaced"),
                (post("/events"), 405, "wrongMethod"),
                (post("/commands", own, field: "X-Idempotency-Key: 1"), 400, "invalidKey"),
                (post("/commands", own, field: "Accept: text/event-stream"), 400, "notAQuery"),
                (post("/queries/Balance", #"{"account":"closed"}"#), 422, "this account is closed"),
                (post("/queries/Secret"), 404, "unknownCall"),
                (post("/commands/Pay", own), 404, "unknownPath"),
                (post("/"), 405, "wrongMethod"),
                (get("/commands"), 405, "wrongMethod"),
                (get("/actors"), 404, "unknownPath"),
            ]
            for (answer, status, part) in cases {
                #expect(answer.status == status && answer.body.contains(part), "\(part): \(answer.text)")
            }
            for role in ["admin/ann", "peer/2"] {
                #expect(try await get("/", as: lab.issue("test/\(role)", at: ip)).text.isEmpty)
            }
            #expect(try await post("/queries/Balance", own).body == "0")
            try await eventually("the node is ready", limit: patience) { try await get("/readyz").status == 200 }
        }
    }

    @Test("A large body is served")
    func largeBody() async throws {
        let amounts = repeatElement("1", count: 40_000).joined(separator: ",")
        try await node(Purse(), rules) { _ in
            let answer = try await post("/commands", #"{"account":"ann","amounts":[\#(amounts)]}"#)
            #expect(answer.body.hasPrefix("\"40000 "))
        }
    }

    @Test("A node without rules serves no call")
    func closed() async throws {
        try await node(Purse(), ClientRules()) { node in
            #expect(try await get("/").body == #"{"commands":false,"queries":[]}"#)
            let refusal = try await post("/commands", own)
            #expect(refusal.status == 403 && refusal.body.contains("allowCommands"))
            #expect(try await post("/queries/Balance", own).status == 404)
            #expect(try await node.query { $0.balances }.isEmpty)
        }
    }

    @Test("A Result is an object with one case, and Void is null")
    func results() async throws {
        var rules = ClientRules<Door>()
        rules.allowCommands()
        try await node(Door(), rules) { _ in
            #expect(try await post("/commands", #"{"open":{}}"#).body == #"{"success":null}"#)
            let again = try await post("/commands", #"{"open":{}}"#)
            #expect(again.status == 200 && again.body == #"{"failure":{"alreadyOpen":{}}}"#)
        }
    }

    @Test("A command whose output has no JSON is refused before it is applied")
    func noJSON() async throws {
        var rules = ClientRules<Stamper>()
        rules.allowCommands()
        try await node(Stamper(), rules) { node in
            let refusal = try await post("/commands", #"{"amount":1}"#)
            #expect(refusal.status == 404 && refusal.body.contains("Codable"))
            #expect(try await node.query { $0.count } == 0)
        }
    }

    @Test("A trap in a decoder holds that JSON, and no other")
    func trap() async throws {
        try await node(Purse(), rules) { _ in
            for _ in 1...2 {
                let answer = try await post("/commands", #"{"account":"ann","smudge":1}"#)
                #expect(answer.status == 423)
            }
            let query = #"{"time":"1s","smudge":1}"#
            let error = await #expect(throws: RaftClientError.self) { try await askJSON("Twice", query, as: ann) }
            #expect(error?.reason == .held)
            #expect(try await post("/queries/Twice", query).status == 423)
            #expect(try await post("/commands", own).status == 200)
        }
    }

    @Test("A graceful shutdown ends a stream with an error event")
    func shutdown() async throws {
        let service = try await RaftNodeService(
            id: 1, directory: lab.data(1), machine: Purse(), listen: address(1), tls: lab.issue("test/peer/1", at: ip),
            members: [1: address(1)], options: options(1, rules), configure: RuntimeLab.quick, logger: lab.logger)
        let group = ServiceGroup(services: [service], logger: lab.logger)
        async let run: Void = group.run()
        #expect(try await post("/commands", own).status == 200)
        let stream = try await post("/queries/Balance", own, field: "Accept: text/event-stream")
        #expect(stream.text.contains("data: 1\n"))
        await group.triggerGracefulShutdown()
        try await run
        try await eventually("the stream ends", limit: patience) { stream.isClosed }
        #expect(stream.text.contains("event: error\ndata: {\"reason\":\"unavailable\""))
    }

    @Test("A query in JSON over our own protocol has the same forms and rules")
    func queriesOfTheTool() async throws {
        let reader = try lab.issue("test/client-read/ann", at: ip)
        try await node(Purse(), rules) { node in
            try await node.write(.init(account: "ann"))
            #expect(try await askJSON("Balance", own, as: reader) == "1")
            #expect(try await askJSON("Twice", #"{"time":"45m"}"#, as: ann) == #""1h30m""#)
            let cases: [(name: String, json: String, code: RaftClientError.Code, part: String)] = [
                ("Balance", #"{"account":"bob"}"#, .notAuthorized, "may not ask this Balance"),
                ("Balance", #"{"account":"closed"}"#, .refused, "this account is closed"),
                ("Balance", #"{"acount":"ann"}"#, .refused, "acount"),
                ("Balance", String(repeating: " ", count: 2 << 20), .refused, "send less"),
                ("Secret", "", .refused, "answers no query"),
            ]
            for (name, json, code, part) in cases {
                let error = await #expect(throws: RaftClientError.self) { try await askJSON(name, json, as: ann) }
                #expect(error?.code == code && error?.message.contains(part) == true, "\(part)")
            }
        }
    }
}
