import NIOCore
import NIOEmbedded
import NIOHPACK
import NIOHTTP2
import Testing

@testable import RaftEtcd
@testable import RaftTransport

@Suite("gRPC over HTTP/2")
struct HTTP2ConnectionTests {
    /// The requests for the key "a" of a range, a put and a watch.
    private static let range: [UInt8] = [10, 1, 97]
    private static let put: [UInt8] = [10, 1, 97, 18, 1, 98]
    private static let watch: [UInt8] = [10, 3, 10, 1, 97]

    @Test("A call is answered with header fields, one message and a status")
    func unary() throws {
        let lab = try HTTP2Lab()
        let put = try lab.call("/etcdserverpb.KV/Put", Self.put)
        #expect(lab.headers(put)[":status"] == "200" && lab.headers(put)["grpc-status"] == "0")
        let range = try lab.call("/etcdserverpb.KV/Range", Self.range, ["grpc-timeout": "5S"])
        #expect(lab.headers(range)["content-type"] == "application/grpc")
        var reader = MessageReader(maximumBytes: 1000)
        var body = ByteBuffer(bytes: lab.body(range))
        reader.append(&body)
        let entry = EtcdKeyValue(key: [97], value: [98], createRevision: 2, modRevision: 2, version: 1)
        let response = try reader.next()
        #expect(
            response == lab.backend.header.response(EtcdRangeResponse(revision: 2, entries: [entry], count: 1))
        )
        #expect(reader.byteCount == 0)
    }

    @Test("A linearizable list of the members comes after a read that reaches the leader")
    func members() throws {
        let lab = try HTTP2Lab()
        let local = lab.body(try lab.call("/etcdserverpb.Cluster/MemberList", []))
        #expect(!local.isEmpty && lab.backend.readCount == 0)
        #expect(lab.body(try lab.call("/etcdserverpb.Cluster/MemberList", [8, 1])) == local)
        #expect(lab.backend.readCount == 1)
    }

    @Test("A health check says that the node is serving, and knows no other service", arguments: [Role.client, .admin])
    func health(_ role: Role) throws {
        let lab = try HTTP2Lab(role)
        #expect(lab.body(try lab.call("/grpc.health.v1.Health/Check", [])) == [0, 0, 0, 0, 2, 8, 1])
        #expect(lab.headers(try lab.call("/grpc.health.v1.Health/Check", [10, 1, 97]))["grpc-status"] == "5")
    }

    @Test("A call that cannot be served has only a status, with the text that clients compare")
    func refused() throws {
        let lab = try HTTP2Lab(.clientRead)
        func status(_ path: String, _ more: HPACKHeaders = [:]) throws -> [String: String] {
            lab.headers(try lab.call(path, Self.put, more))
        }
        #expect(try status("/etcdserverpb.KV/Nothing")["grpc-status"] == "12")
        let denied = try status("/etcdserverpb.KV/Put")
        #expect(denied["grpc-status"] == "7" && denied["grpc-message"] == "etcdserver: permission denied")
        let compressed = try status("/etcdserverpb.KV/Range", ["grpc-encoding": "snappy"])
        #expect(compressed["grpc-status"] == "12" && compressed["grpc-accept-encoding"]?.contains("identity") == true)
        #expect(try status("/etcdserverpb.KV/Range", ["grpc-timeout": "soon"])["grpc-status"] == "13")
        lab.backend.loseLeader()
        #expect(try status("/etcdserverpb.KV/Range", ["hasleader": "true"])["grpc-message"] == "etcdserver: no leader")
        #expect(try status("/etcdserverpb.KV/Range")["grpc-status"] == "0")
    }

    @Test("A watch gets events until the client cancels the call")
    func stream() throws {
        let lab = try HTTP2Lab()
        let watch = try lab.call("/etcdserverpb.Watch/Watch", Self.watch, isLast: false)
        let created = lab.body(watch).count
        #expect(created > 0)
        _ = try lab.call("/etcdserverpb.KV/Put", Self.put)
        #expect(lab.body(watch).count > created)
        #expect(lab.backend.watches[0].consumedBytes == 1, "the event has left")
        try lab.write(watch, .rstStream(.cancel))
        #expect(lab.backend.watches[0].isCancelled)
    }

    @Test("A lock waits until the client cancels the call or the lock is free, and then has one message and a status")
    func lock() throws {
        let lab = try HTTP2Lab()
        let name: [UInt8] = [10, 1, 110]
        let calls = try (0..<3).map { _ in try lab.call("/v3lockpb.Lock/Lock", name) }
        #expect(lab.headers(calls[0])["grpc-status"] == "0" && lab.body(calls[0]).suffix(5) == [18, 3, 110, 47, 49])
        #expect(lab.headers(calls[1]).isEmpty && lab.headers(calls[2]).isEmpty)
        try lab.write(calls[1], .rstStream(.cancel))
        #expect(lab.backend.header.revision == 5, "its key was removed")
        _ = try lab.call("/v3lockpb.Lock/Unlock", [10, 3, 110, 47, 49])
        #expect(lab.headers(calls[2])["grpc-status"] == "0" && lab.body(calls[2]).suffix(5) == [18, 3, 110, 47, 51])
        let missing = lab.headers(try lab.call("/v3lockpb.Lock/Lock", name + [16, 99]))
        #expect(missing["grpc-status"] == "2" && missing["grpc-message"] == "etcdserver: requested lease not found")
    }

    @Test("A request above the limit is refused before it has arrived, and the connection goes on")
    func tooLarge() throws {
        let lab = try HTTP2Lab()
        let id = try lab.call("/etcdserverpb.KV/Put")
        try lab.write(id, .data(.init(data: .byteBuffer(ByteBuffer(bytes: [0, 0, 255, 255, 255])))))
        #expect(lab.headers(id)["grpc-status"] == "8")
        #expect(lab.headers(try lab.call("/etcdserverpb.KV/Put", Self.put))["grpc-status"] == "0")
    }

    @Test("The latency of answered calls is recorded, and not that of refused calls and of streams")
    func latencies() throws {
        let lab = try HTTP2Lab()
        func summary(_ method: String) -> CallSummary { lab.connection.metrics.summary { $0.name == method } }
        for _ in 0..<3 { _ = try lab.call("/etcdserverpb.KV/Put", Self.put) }
        #expect(summary("etcdserverpb.KV/Put").answeredCount == 3)
        #expect(summary("etcdserverpb.KV/Put").latencies.count == 3)
        lab.backend.loseLeader()
        _ = try lab.call("/etcdserverpb.KV/Range", Self.range, ["hasleader": "true"])
        #expect(summary("etcdserverpb.KV/Range").failureCount == 1)
        #expect(summary("etcdserverpb.KV/Range").latencies.count == 0)
        // This stream ends with success, when the client has closed its side.
        _ = try lab.call("/etcdserverpb.Lease/LeaseKeepAlive", [8, 5])
        #expect(summary("etcdserverpb.Lease/LeaseKeepAlive").answeredCount == 1)
        #expect(summary("etcdserverpb.Lease/LeaseKeepAlive").latencies.count == 0)
    }

    @Test("A watch of a client that leaves is not counted as a failure")
    func gone() throws {
        let lab = try HTTP2Lab()
        _ = try lab.call("/etcdserverpb.Watch/Watch", Self.watch, isLast: false)
        _ = try lab.server.finish(acceptAlreadyClosed: true)
        #expect(lab.backend.watches[0].isCancelled)
        #expect(lab.connection.metrics.summary { _ in true }.failureCount == 0)
    }

    @Test("A connection that should move says so once, and serves its streams and the calls on their way")
    func moving() throws {
        let lab = try HTTP2Lab()
        let watch = try lab.call("/etcdserverpb.Watch/Watch", Self.watch, isLast: false)
        let created = lab.body(watch).count
        for _ in 0..<2 { lab.server.pipeline.fireUserInboundEventTriggered(ConnectionShouldMoveEvent()) }
        let put = try lab.call("/etcdserverpb.KV/Put", Self.put)
        #expect(lab.headers(put)["grpc-status"] == "0" && lab.body(watch).count > created)
        let count = lab.frames.count { if case .goAway(.maxID, .noError, _) = $0.payload { true } else { false } }
        #expect(count == 1 && lab.server.isActive)
    }

    @Test("A connection that must end says so, ends its streams, and closes")
    func quiescing() throws {
        let lab = try HTTP2Lab()
        let watch = try lab.call("/etcdserverpb.Watch/Watch", Self.watch, isLast: false)
        lab.server.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
        try lab.pump()
        #expect(lab.headers(watch)["grpc-message"] == "etcdserver: server stopped")
        #expect(
            lab.frames.contains { frame in
                if case .goAway(let last, .noError, _) = frame.payload { last == watch } else { false }
            })
        #expect(!lab.server.isActive)
    }

    @Test("A removed node ends its streams so that clients continue at another one, and accepts no new connections")
    func removed() throws {
        let lab = try HTTP2Lab()
        let watch = try lab.call("/etcdserverpb.Watch/Watch", Self.watch, isLast: false)
        lab.backend.removeNode()
        lab.server.embeddedEventLoop.advanceTime(by: .seconds(1))
        try lab.pump()
        // After "no leader", clients would give up the watch.
        #expect(lab.headers(watch)["grpc-message"] == "etcdserver: server stopped")
        #expect(!lab.server.isActive)
        let connection = AcceptedConnection(try Principal(cluster: "c", role: .client, name: "a"))
        let services = EtcdServices(lab.backend, maximumTransactionCount: 128)
        // The listener would log an error that is thrown.
        for add in [HTTP2Pipeline.add, HTTP1Pipeline.add] {
            let channel = EmbeddedChannel()
            try add(channel, connection, services)
            #expect(throws: ChannelError.alreadyClosed) { try channel.finish() }
        }
    }

    @Test("Pages are served over HTTP/2 too")
    func page() throws {
        let lab = try HTTP2Lab()
        let id = HTTP2StreamID(1)
        let headers: HPACKHeaders = [":method": "GET", ":scheme": "https", ":path": "/health", ":authority": "a"]
        try lab.write(id, .headers(.init(headers: headers, endStream: true)))
        #expect(lab.headers(id)[":status"] == "200")
        #expect(lab.headers(id)["date"]?.hasSuffix(" GMT") == true)
        #expect(String(decoding: lab.body(id), as: UTF8.self) == #"{"health":"true","reason":""}"#)
    }
}
