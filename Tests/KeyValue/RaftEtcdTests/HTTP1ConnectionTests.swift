import NIOCore
import NIOEmbedded
import RaftKeyValueModel
import Testing

@testable import RaftEtcd
@testable import RaftTransport

@Suite("The JSON gateway over HTTP/1.1")
struct HTTP1ConnectionTests {
    /// The server's side of a connection. Use it on one thread.
    private final class Lab {
        let backend = MemoryBackend()
        let connection: AcceptedConnection
        let channel = EmbeddedChannel()

        init() throws {
            channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
            connection = AcceptedConnection(try Principal(cluster: "c", role: .client, name: "a"))
            try HTTP1Pipeline.add(to: channel, connection, EtcdServices(backend, maximumTransactionCount: 128))
        }

        func send(_ text: String) throws -> String {
            try channel.writeInbound(ByteBuffer(string: text))
            return try output()
        }

        func output() throws -> String {
            channel.embeddedEventLoop.run()
            var text = ""
            while let bytes = try channel.readOutbound(as: ByteBuffer.self) { text += String(buffer: bytes) }
            return text
        }

        func post(_ path: String, _ body: String) throws -> String {
            try send("POST \(path) HTTP/1.1\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)")
        }
    }

    @Test("Requests follow one another on a connection, also with the path of older versions")
    func calls() throws {
        let lab = try Lab()
        let put = try lab.post("/v3/kv/put", #"{"key":"YQ==","value":"Yg=="}"#)
        #expect(put.hasPrefix("HTTP/1.1 200 OK\r\n"))
        #expect(put.hasSuffix(#"{"header":{"cluster_id":"7","member_id":"1","revision":"2","raft_term":"3"}}"#))
        let range = try lab.post("/v3beta/kv/range", #"{"key":"YQ=="}"#)
        #expect(range.contains(#""value":"Yg==""#) && range.hasSuffix(#""count":"1"}"#))
        #expect(try lab.post("/v3/lease/leases", "").hasPrefix("HTTP/1.1 200 OK\r\n"))
        let puts = lab.connection.metrics.summary { $0.name == "etcdserverpb.KV/Put" }
        #expect(puts.answeredCount == 1 && puts.latencies.count == 1)
    }

    @Test("A connection that should move serves one more request, and says that it is the last")
    func moving() throws {
        let lab = try Lab()
        lab.channel.pipeline.fireUserInboundEventTriggered(ConnectionShouldMoveEvent())
        let put = try lab.post("/v3/kv/put", #"{"key":"YQ==","value":"Yg=="}"#)
        #expect(put.hasPrefix("HTTP/1.1 200 OK\r\n") && put.contains("Connection: close\r\n"))
        #expect(!lab.channel.isActive)
    }

    @Test("A large response waits for a full socket, and is dropped if the client reads none of it")
    func stalled() throws {
        let lab = try Lab()
        func setWritable(_ isWritable: Bool) {
            lab.channel.isWritable = isWritable
            lab.channel.pipeline.fireChannelWritabilityChanged()
        }
        let value = [UInt8](repeating: 0, count: 3_300_000)
        lab.backend.put(
            EtcdPutRequest(key: [97], value: value), for: EtcdCaller(lab.connection.principal, timeout: nil)
        ) { _ in }
        setWritable(false)
        #expect(try lab.post("/v3/kv/range", #"{"key":"YQ=="}"#).utf8.count < 1000)
        #expect(lab.connection.memory.answers.byteCount > 4_400_000)
        lab.channel.embeddedEventLoop.advanceTime(by: .seconds(10))
        setWritable(true)
        #expect(try lab.output().utf8.count > 4_400_000)
        #expect(lab.connection.memory.answers.byteCount == 0)

        setWritable(false)
        _ = try lab.post("/v3/kv/range", #"{"key":"YQ=="}"#)
        lab.channel.embeddedEventLoop.advanceTime(by: .seconds(30))
        #expect(!lab.channel.isActive)
    }

    @Test("Errors have the status and the fields that clients read")
    func errors() throws {
        let lab = try Lab()
        let missing = try lab.post("/v3/lease/revoke", #"{"ID":"5"}"#)
        #expect(missing.hasPrefix("HTTP/1.1 404 Not Found\r\n"))
        let text = "etcdserver: requested lease not found"
        #expect(missing.hasSuffix(#"{"error":"\#(text)","code":5,"message":"\#(text)"}"#))
        #expect(try lab.post("/v3/kv/range", "{").hasPrefix("HTTP/1.1 400 Bad Request\r\n"))
        #expect(try lab.post("/v2/keys", "").hasPrefix("HTTP/1.1 404 Not Found\r\n"))
        let nothing = try lab.post("/v3/kv/nothing", "{}")
        #expect(nothing.hasPrefix("HTTP/1.1 404 Not Found\r\n") && nothing.contains("application/json"))
        #expect(nothing.contains(#""code":5,"message":"this server has no method /v3/kv/nothing""#))
        #expect(try lab.send("GET /v3/kv/range HTTP/1.1\r\n\r\n").hasPrefix("HTTP/1.1 405 Method Not Allowed\r\n"))
        #expect(try lab.post("/v3/auth/authenticate", "{}").contains("etcdserver: authentication is not enabled"))
    }

    @Test(
        "A login under another name than the certificate's is refused while rules apply to either",
        arguments: [
            (AccessChange.enforce(true), true), (.confine(user: "a", [], .read), true),
            (.confine(user: "b", [], .read), true), (.confine(user: "c", [], .read), false), (.addUser("b"), false),
        ])
    func login(change: AccessChange, isRefused: Bool) throws {
        let lab = try Lab()
        let admin = EtcdCaller(try Principal(cluster: "c", role: .admin, name: "ops"), timeout: nil)
        lab.backend.changeAccess(change, for: admin) { _ in }
        let ignored = "etcdserver: authentication is not enabled"
        #expect(try lab.post("/v3/auth/authenticate", #"{"name":"a","password":"x"}"#).contains(ignored))
        let answer = try lab.post("/v3/auth/authenticate", #"{"name":"b","password":"x"}"#)
        #expect(answer.contains(isRefused ? "etcdserver: authentication failed" : ignored))
    }

    @Test("A watch answers with one line for each response, until the client closes the connection")
    func watch() throws {
        let lab = try Lab()
        let begin = try lab.post("/v3/watch", #"{"create_request":{"key":"YQ=="}}"#)
        #expect(begin.lowercased().contains("transfer-encoding: chunked"))
        #expect(begin.contains(#"{"result":{"header":"#) && begin.contains("\"created\":true}}\n"))
        let caller = EtcdCaller(try Principal(cluster: "c", role: .client, name: "b"), timeout: nil)
        lab.backend.put(EtcdPutRequest(key: [97], value: [98]), for: caller) { _ in }
        #expect(try lab.output().contains(#""events":[{"kv":{"key":"YQ==""#))
        _ = try lab.channel.finish(acceptAlreadyClosed: true)
        #expect(lab.backend.watches[0].isCancelled)
    }

    @Test("A lock is one response, however long it takes, and the connection goes on")
    func lock() throws {
        let lab = try Lab()
        let first = try lab.post("/v3/lock/lock", #"{"name":"bg=="}"#)
        #expect(first.hasPrefix("HTTP/1.1 200 OK\r\n") && first.hasSuffix(#","key":"bi8x"}"#))
        #expect(try lab.post("/v3/lock/lock", #"{"name":"bg=="}"#) == "")
        let caller = EtcdCaller(try Principal(cluster: "c", role: .client, name: "b"), timeout: nil)
        lab.backend.deleteRange(EtcdDeleteRequest(.single(Array("n/1".utf8))), for: caller) { _ in }
        #expect(try lab.output().hasSuffix(#","key":"bi8y"}"#))
        let released = try lab.post("/v3/lock/unlock", #"{"key":"bi8y"}"#)
        #expect(released.hasSuffix(#"{"header":{"cluster_id":"7","member_id":"1","revision":"5","raft_term":"3"}}"#))
        let locks = lab.connection.metrics.summary { $0.name == "v3lockpb.Lock/Lock" }
        #expect(locks.latencies.count == 0, "the time of a wait is no latency")
    }

    @Test("A lock that is not available in time leaves no key behind, nor does a client that gives up")
    func lostLock() throws {
        for waits in [true, false] {
            let lab = try Lab()
            _ = try lab.post("/v3/lock/lock", #"{"name":"bg=="}"#)
            let head = "POST /v3/lock/lock HTTP/1.1\r\nGrpc-Timeout: 5S\r\nContent-Length: 15\r\n\r\n"
            #expect(try lab.send(head + #"{"name":"bg=="}"#) == "" && lab.backend.header.revision == 3)
            if waits {
                lab.channel.embeddedEventLoop.advanceTime(by: .seconds(5))
                let late = try lab.output()
                #expect(
                    late.hasPrefix("HTTP/1.1 504 Gateway Timeout\r\n") && late.contains("context deadline exceeded"))
            } else {
                _ = try lab.channel.finish(acceptAlreadyClosed: true)
            }
            #expect(lab.backend.header.revision == 4, "the key was removed")
        }
    }

    @Test("An election has a leader with a value until that resigns")
    func election() throws {
        let lab = try Lab()
        func post(_ name: String, _ body: String) throws -> String {
            let answer = try lab.post("/v3/election/\(name)", body)
            return String(answer.drop { $0 != "{" }.dropFirst())
        }
        let header = #""header":{"cluster_id":"7","member_id":"1","revision":"#
        let nobody = #""error":"election: no leader","code":2,"message":"election: no leader"}"#
        #expect(try post("leader", #"{"name":"bg=="}"#) == nobody)
        let leader = #"{"name":"bg==","key":"bi8x","rev":"2","lease":"1"}"#
        #expect(
            try post("campaign", #"{"name":"bg==","value":"YQ=="}"#)
                == #"\#(header)"2","raft_term":"3"},"leader":\#(leader)}"#)
        #expect(try post("proclaim", #"{"leader":\#(leader),"value":"Yg=="}"#) == #"\#(header)"3","raft_term":"3"}}"#)
        #expect(try post("leader", #"{"name":"bg=="}"#).contains(#""value":"Yg==""#))
        #expect(try post("resign", #"{"leader":\#(leader)}"#) == #"\#(header)"4","raft_term":"3"}}"#)
        #expect(try post("resign", #"{"leader":\#(leader)}"#) == #"\#(header)"4","raft_term":"3"}}"#)
        #expect(try post("proclaim", #"{"leader":\#(leader)}"#).contains(#""message":"election: not leader""#))
        #expect(try post("resign", "{}").contains(#""message":"\"leader\" field must be provided""#))
        #expect(try post("resign", #"{"leader":{}}"#).contains(#""message":"etcdserver: key is not provided""#))
    }

    @Test("A removed node closes its connections, also those with a watch")
    func removed() throws {
        for watches in [false, true] {
            let lab = try Lab()
            if watches { _ = try lab.post("/v3/watch", #"{"create_request":{"key":"YQ=="}}"#) }
            lab.channel.embeddedEventLoop.advanceTime(by: .seconds(1))
            #expect(lab.channel.isActive)
            lab.backend.removeNode()
            lab.channel.embeddedEventLoop.advanceTime(by: .seconds(1))
            #expect(!lab.channel.isActive)
        }
    }

    @Test("A lease is kept alive with one request")
    func keepAlive() throws {
        let lab = try Lab()
        let answer = try lab.post("/v3/lease/keepalive", #"{"ID":"5"}"#)
        #expect(answer.contains(#"{"result":{"header":"#) && answer.contains(#""ID":"5"}}"#))
        #expect(answer.hasSuffix("0\r\n\r\n"), "the response is complete")
    }

    @Test("Health follows the leader, and the version is that of the interface")
    func pages() throws {
        let lab = try Lab()
        #expect(try lab.send("GET /version HTTP/1.1\r\n\r\n").contains(#""etcdserver":"3.5."#))
        #expect(try lab.send("GET /health HTTP/1.1\r\n\r\n").contains(#"{"health":"true""#))
        lab.backend.loseLeader()
        #expect(try lab.send("GET /health HTTP/1.1\r\n\r\n").hasPrefix("HTTP/1.1 503 Service Unavailable\r\n"))
        #expect(try lab.send("GET /health?serializable=true HTTP/1.1\r\n\r\n").hasPrefix("HTTP/1.1 200 OK\r\n"))
    }

    @Test("A node tells whether it is alive and ready, and the answer to HEAD has no body")
    func probes() throws {
        let lab = try Lab()
        func get(_ path: String) throws -> String { try lab.send("GET \(path) HTTP/1.1\r\n\r\n") }
        #expect(try get("/readyz").hasSuffix("\r\n\r\nok\n") && get("/readyz/other").hasPrefix("HTTP/1.1 404"))
        #expect(try lab.send("HEAD /version HTTP/1.1\r\n\r\n").hasSuffix("\r\n\r\n"))
        lab.backend.loseLeader()
        #expect(try get("/livez?verbose").hasSuffix("[+]serializable_read ok\nok\n"))
        #expect(
            try get("/readyz").hasPrefix("HTTP/1.1 503")
                && get("/readyz/linearizable_read").contains("[-]linearizable_read"))
        #expect(try get("/readyz?exclude=linearizable_read").hasPrefix("HTTP/1.1 200"))
    }

    @Test("A watch whose request stays open is answered message by message")
    func openRequest() throws {
        let lab = try Lab()
        func chunk(_ text: String) throws -> String {
            try lab.send("\(String(text.utf8.count, radix: 16))\r\n\(text)\r\n")
        }
        #expect(try lab.send("POST /v3/watch HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n").isEmpty)
        #expect(try chunk(#"{"x":"}\"}","create_request":{"key":"#).isEmpty)
        #expect(try chunk(#""YQ=="}} "#).contains(#""created":true"#))
        #expect(try chunk(#"{"cancel_request":{}}"#).contains(#""canceled":true"#))
        #expect(try chunk("]").contains("not valid JSON"))
    }

    @Test(
        "Whole numbers may be written with a point or an exponent",
        arguments: [
            ("30.0", "30"), ("1e2", "100"), ("1.50E+1", "15"), ("\"1200e-2\"", "12"), ("1.5", nil), ("5e-2", nil),
            ("1e99", nil), ("1.", nil),
        ])
    func numbers(text: String, seconds: String?) throws {
        let answer = try Lab().post("/v3/lease/grant", #"{"TTL":\#(text)}"#)
        #expect(answer.contains(seconds.map { #""TTL":"\#($0)""# } ?? "not an integer"), "\(answer)")
    }
}
