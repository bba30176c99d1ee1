import Foundation
import NIOCore
import NIOEmbedded
import TestSupport
import Testing

@testable import RaftActors
@testable import RaftNodes
@testable import RaftProcess

private struct StrictShelf: ReplicatedActor {
    static let kind = "shelf"
    static let messages: [any ActorMessage<Self>.Type] = [Put.self, Both.self]
    static let queries: [any ActorQuery<Self>.Type] = [Both.self]

    struct Put: ActorMessage {
        static let name = "put"
        var counts: [Int]?
        var dates: [String: Date]?
        func apply(to shelf: inout StrictShelf) {}
    }
    struct Both: ActorMessage, ActorQuery {
        typealias Target = StrictShelf
        static let name = "both"
        func apply(to shelf: inout StrictShelf) {}
        func answer(from shelf: StrictShelf) -> Int { 0 }
    }
}

private enum Shop: ActorService {
    static let actors: [any ReplicatedActor.Type] = [StrictShelf.self]
    static func allows(_ call: ActorCall) -> Bool { true }
}

/// Answers each call with its name and its key, or with the words "a stream".
private struct Echo: JSONService.Server {
    var hasEnded = false
    func recordRefusal(of caller: Principal, _ reason: String) {}
    func take(_ call: HTTPCall) {
        do { _ = try call.encode(nil) } catch { call.fail(HTTPFailure(error)) }
        guard call.stream == nil else { return call.succeed("a stream") }
        call.succeed("\(call.subject.text) <\(call.request.key ?? "")>")
    }
}

private struct Lab {
    let channel = EmbeddedChannel()
    let connection: AcceptedConnection

    let health = HealthCheck()

    init(monitor: CallMonitor? = nil, hasEnded: Bool = false) throws {
        var limits = TransportLimits()
        limits.maximumCallsInFlightPerCaller = 1
        limits.maximumMessageBytes = 100
        connection = AcceptedConnection(try Principal(cluster: "c", role: .client, name: "a"), limits: limits)
        channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
        try connection.serve(
            JSONService(
                server: Echo(hasEnded: hasEnded), table: ActorCallTable(Shop.self, groups: []),
                connection: connection, executor: nil, monitor: monitor, health: health),
            on: channel)
    }

    func send(_ text: String, wait seconds: Int64 = 0) throws -> String {
        try channel.writeInbound(ByteBuffer(string: text))
        channel.embeddedEventLoop.advanceTime(by: .seconds(seconds))
        var answer = ""
        while let bytes = try channel.readOutbound(as: ByteBuffer.self) { answer += String(buffer: bytes) }
        return answer
    }
}

private let json = "Content-Type: application/json"

private func post(_ path: String, _ body: String = "", _ fields: [String] = [json]) -> String {
    (["POST /actors/\(path) HTTP/1.1", "Content-Length: \(body.utf8.count)"] + fields + ["", body])
        .joined(separator: "\r\n")
}

@Suite("HTTP requests for actors")
struct ActorHTTPServiceTests {
    @Test("Each request gets one answer with its status and reason, and the connection goes on")
    func requests() throws {
        let cases: [(request: String, status: Int, part: String)] = [
            ("GET /actors HTTP/1.1\r\n\r\n", 200, #"[{"kind":"shelf","messages":["both","put"],"queries":["both"]}]"#),
            (post("shelf/a%2Fb+%00%c3%A9/put"), 200, #"put to shelf "a/b+\0é""#),
            (post("shelf/../put", "{}", ["content-type: Application/JSON; charset=utf-8"]), 200, #""..""#),
            (post("shelf/%2E/put"), 200, #"shelf ".""#),
            (post("shelf/%252F%3F/put"), 200, #"shelf "%2F?""#),
            (post("shelf/a/both"), 200, "message both"),
            (post("shelf/a/both?query&timeout=60"), 200, "query shelf/both"),
            (post("shelf/a/both?query="), 200, "query shelf/both"),
            (post("shelf/a/both?query=false"), 400, "invalidParameter"),
            ("GET https://a.example:7001/actors HTTP/1.1\r\n\r\n", 200, "kinds"),
            (post("shelf/a/put", "", [json, "Idempotency-Key: \ta b \t"]), 200, "<a b>"),
            (post("shelf/a/put?query"), 400, "notAQuery"),
            (post("shelf/a/put", "", [json, "Accept: text/event-stream"]), 400, "notAQuery"),
            (post("shelf/a/put?timeout=61"), 400, "invalidParameter"),
            (post("shelf/%ff/put"), 400, "malformed"),
            (post("shelf/%2/put"), 400, "malformed"),
            (post("shelf//put"), 400, "invalidID"),
            (post("shelf/a/put", "", [json, "Idempotency-Key:"]), 400, "invalidKey"),
            (post("shelf/a/put", "", [json, "Idempotency-Key: 1", "Idempotency-Key: 2"]), 400, "invalidKey"),
            (post("shelf/a/put", #"{"counts":[1,"x"]}"#), 400, #""mayHaveApplied":false,"field":["counts",1]"#),
            (post("shelf/a/put", "", [json, "X-Idempotency-Key: 1"]), 400, "name it Idempotency-Key"),
            (post("shelf/a/put", "", [json, "idempotence_key: 1"]), 400, "invalidKey"),
            (post("shelf/a/put", "", [json, "Idenpotancy-Key: 1"]), 400, "invalidKey"),
            (post("shelf/a/put", "", [json, "Idempotency-Key: own", "X-Idempotency-Key: 1"]), 200, "<own>"),
            (post("shelf/a/put", "\u{FEFF}{}", [json, "X-Identity-Key: 1", "If-Modified-Since: 1"]), 200, "200"),
            (post("shelf/a/put", "{"), 400, "invalidJSON"),
            (post("shelf/a/b/put"), 404, "unknownPath"),
            (post("box/a/put"), 404, "unknownKind"),
            (post("shelf/a/take"), 404, "unknownCall"),
            // A web page can send these without asking.
            ("GET /actors/shelf/a/put HTTP/1.1\r\n\r\n", 405, "Allow: POST"),
            ("OPTIONS /actors/shelf/a/put HTTP/1.1\r\n\r\n", 405, "wrongMethod"),
            (post("shelf/a/put", "", []), 415, "unsupportedMediaType"),
            (post("shelf/a/put", "{}", ["Content-Type: text/plain;,application/json"]), 415, "unsupportedMediaType"),
        ]
        let lab = try Lab()
        for (request, status, part) in cases {
            let answer = try lab.send(request)
            #expect(answer.hasPrefix("HTTP/1.1 \(status)") && answer.contains(part), "\(request)")
        }
        #expect(try lab.send(cases.map(\.request).joined()).ranges(of: "Content-Length").count == cases.count)
        let slot = lab.connection.beginCall()
        #expect(try lab.send(post("shelf/a/put")).hasPrefix("HTTP/1.1 429"))
        withExtendedLifetime(slot) {}
        _ = try lab.channel.finish()
    }

    @Test("The weights in Accept choose between JSON and a stream, and a message gets JSON if that is acceptable")
    func accept() throws {
        let cases: [(name: String, accept: String, part: String)] = [
            ("put", "application/json, text/event-stream", "message put"),
            ("put", "text/event-stream, */*;q=0.1", "message put"),
            ("put", "text/event-stream ; Q=0", "message put"),
            ("put", "text/event-stream, */*, application/json;q=0", "notAQuery"),
            ("both", "application/json, text/event-stream", "a stream"),
            ("both", "application/json;q=0.5, text/event-stream;q=0.9", "a stream"),
            ("both", "application/*, text/event-stream;charset=utf-8;q=0.9", "query shelf/both"),
            ("both?query", "text/event-stream;q=0.000", "query shelf/both"),
            ("both?query", "text/*", "query shelf/both"),
        ]
        let lab = try Lab()
        for (name, accept, part) in cases {
            #expect(try lab.send(post("shelf/a/\(name)", "", [json, "Accept: \(accept)"])).contains(part), "\(accept)")
        }
    }

    @Test("Results and refusals have a date in the form of HTTP")
    func date() throws {
        #expect(UTC.httpText(1_801_387_805) == "Sun, 31 Jan 2027 09:30:05 GMT")
        for request in [post("shelf/a/put"), "\u{1}nonsense"] {
            #expect(try Lab().send(request).contains(/Date: \w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT/))
        }
    }

    @Test("The health check has the two answers of raft health, and fails while the host starts or stops")
    func health() throws {
        func get(_ target: String, at lab: Lab) throws -> String { try lab.send("GET \(target) HTTP/1.1\r\n\r\n") }
        let lab = try Lab()
        #expect(try get("/readyz", at: lab).contains("starting"))

        lab.health.set { $0(Readiness(serving: nil, ready: "a group has no leader")) }
        let slot = lab.connection.beginCall()
        #expect(try get("/readyz", at: lab).hasPrefix("HTTP/1.1 200"), "the limit of calls does not apply")
        withExtendedLifetime(slot) {}
        let lacking = try get("/readyz?replicas", at: lab)
        #expect(lacking.hasPrefix("HTTP/1.1 503") && lacking.contains("a group has no leader"))
        #expect(try get("/readyz?replica", at: lab).hasPrefix("HTTP/1.1 400"))

        lab.health.set { $0(Readiness(unavailable: "its disk hangs")) }
        #expect(try get("/readyz", at: lab).hasPrefix("HTTP/1.1 503"))

        let stopping = try Lab(hasEnded: true)
        stopping.health.set { $0(Readiness(serving: nil, ready: nil)) }
        #expect(try get("/readyz", at: stopping).contains("stopping"))
    }

    @Test("A number is no date")
    func unixTimes() throws {
        let lab = try Lab()
        let refusal = try lab.send(post("shelf/a/put", #"{"dates":{"due":1801387800}}"#))
        #expect(refusal.hasPrefix("HTTP/1.1 400") && refusal.contains(#""field":["dates","due"]"#))
        #expect(try lab.send(post("shelf/a/put", #"{"dates":{"a":"2027-01-31T09:30:00Z"}}"#)).contains("200 OK"))
    }

    @Test("Oversized, slow and malformed requests are refused before their end, and their connection is closed")
    func refusals() throws {
        let line = "POST /actors/shelf/a/put HTTP/1.1\r\n"
        let long = String(repeating: "a", count: 70_000)
        let cases: [(request: String, seconds: Int64, reason: String)] = [
            ("\u{1}nonsense", 0, "malformed"),
            ("\(line)Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", 0, "malformed"),
            ("\(line)Transfer-Encoding: chunked\r\n\r\nzz\r\n", 0, "malformed"),
            ("\(line)Content-Length: 101\r\nExpect: 100-continue\r\n\r\n", 0, "tooLarge"),
            ("\(line)Transfer-Encoding: chunked\r\n\r\nfffff\r\n\(long)", 0, "tooLarge"),
            ("\(line)Content-Length: \(UInt64.max)\r\n\r\n", 0, "tooLarge"),
            ("\(line)A: \(long)", 0, "headerTooLarge"),
            ("\(line)A: \(long)\r\n\r\n", 0, "headerTooLarge"),
            (line, 11, "tooSlow"),
            ("\(line)Content-Length: 2\r\n\r\n{", 31, "tooSlow"),
        ]
        for (request, seconds, reason) in cases {
            let lab = try Lab()
            let answer = try lab.send(request, wait: seconds)
            #expect(answer.hasPrefix("HTTP/1.1 4") && answer.contains(#""reason":"\#(reason)""#), "\(reason)")
            lab.channel.embeddedEventLoop.advanceTime(by: .seconds(31))
            #expect(!lab.channel.isActive)
        }
    }

    @Test("A path can name every id that a Swift client can, byte for byte")
    func ids() throws {
        let characters = (UInt8.min ... .max).map { String(Unicode.Scalar($0)) }
        let longest = String(repeating: "/", count: 255)
        for id in characters + ["..", "../a", "%2F", "a\0b", "\r\n", "\u{FEFF}a", "e\u{301}", "\u{301}", longest] {
            let encoded = id.utf8.map { ($0 < 16 ? "%0" : "%") + String($0, radix: 16) }.joined()
            let segments = try RequestTarget("/actors/shelf/\(encoded)/put").segments
            try #require(segments.count == 4)
            #expect(Array(segments[2].utf8) == Array(id.utf8))
        }
    }

    @Test("A large body counts as a hang only after a time that fits its size")
    func allowance() throws {
        let allowance = try #require(CodingAllowance(byteCount: 12 << 10))
        #expect((1...5).map { _ in allowance.position } == [3, 2, 1, 0, 0])
    }

    @Test("A client of HTTP/1.0 learns whether its connection stays open, and an empty line begins no request")
    func oldClient() throws {
        let lab = try Lab()
        let answer = try lab.send("GET /actors HTTP/1.0\r\nConnection: keep-alive\r\n\r\n")
        #expect(answer.hasPrefix("HTTP/1.0 200") && answer.contains("Connection: keep-alive"))
        #expect(try lab.send("\r\n", wait: 12).isEmpty)
        #expect(try lab.send("GET /actors HTTP/1.0\r\n\r\n", wait: 1).contains("Connection: close"))
        #expect(!lab.channel.isActive)
    }

    @Test("A call that fails before it reaches a replica counts under its kind and name")
    func metrics() throws {
        let metrics = PrometheusMetrics()
        let list = ActorCallList(of: Shop.self)
        let lab = try Lab(
            monitor: CallMonitor(list, backend: metrics, settings: Configuration(id: 1), clock: ManualLoop()))
        _ = try lab.send(post("shelf/a/put") + post("shelf/a/both?query", "{"))
        let slot = lab.connection.beginCall()
        _ = try lab.send(post("shelf/a/put"))
        withExtendedLifetime(slot) {}
        let lines = metrics.text.split(separator: "\n").filter { !$0.hasSuffix(" 0") }
        let expected: [Substring] = [
            #"raft_actor_calls_total{kind="shelf",name="both",status="invalidArgument",type="query"} 1"#,
            #"raft_actor_calls_total{kind="shelf",name="put",status="resourceExhausted",type="message"} 1"#,
        ]
        #expect(lines.filter { $0.hasPrefix("raft_actor_calls_total") } == expected)
        #expect(HTTPFailure(RaftClientError(.refused, "")).isFromReplica)
        #expect(!HTTPFailure(RaftClientError(.unavailable, "")).isFromReplica)
        _ = try lab.channel.finish()
    }

    @Test("A held call has a status that clients do not repeat, because it could end the next host")
    func held() {
        #expect(HTTPFailure(RaftClientError(.refused, "", reason: .held)).reason.status == 423)
    }

    @Test("An error of the hosts keeps its reason, and whether the message may have been applied")
    func errors() {
        let cases: [(RaftClientError.Code, RaftClientError.Reason?, HTTPFailure.Reason)] = [
            (.refused, .noMemory, .noMemory), (.outcomeUnknown, .noMemory, .outcomeUnknown),
            (.outcomeUnknown, .held, .held), (.refused, .node(.tooLarge), .tooLarge), (.refused, nil, .refused),
            (.notAuthorized, .revoked, .unavailable), (.cancelled, nil, .unavailable),
            (.outcomeUnknown, .node(.replyDropped), .lostResult),
        ]
        for (code, reason, expected) in cases {
            let failure = HTTPFailure(RaftClientError(code, "", reason: reason))
            #expect(failure.reason == expected && failure.mayHaveApplied == (code == .outcomeUnknown))
        }
    }
}
