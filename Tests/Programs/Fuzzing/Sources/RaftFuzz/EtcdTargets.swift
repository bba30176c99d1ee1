internal import NIOCore
internal import NIOEmbedded
internal import Raft

@testable internal import RaftEtcd
@testable internal import RaftTransport

/// Everything that clients of etcd send: messages, JSON, and the bytes of their connections.
enum EtcdTargets {
    static let all: [Target] = [messages, json, http]

    /// A request, of the kind that the first byte selects. Its JSON must mean the same.
    private static let messages = Target(
        name: "requests",
        seeds: {
            try kinds.enumerated().flatMap { number, kind in
                try kind.examples.map { text in
                    var reader = JSONReader(Array(text.utf8))
                    return [UInt8(number)] + (try reader.next(kind.shape) ?? [])
                }
            }
        },
        run: { input in
            guard let number = input.first, Int(number) < kinds.count else { return }
            let bytes = Array(input.dropFirst())
            let kind = kinds[Int(number)]
            guard let meaning = kind.meaning(bytes), kind.isFreeOfPackedLists else { return }
            let text = print(bytes, kind.shape)
            // A field of another wire type is printed as null, and protobuf-c may still see a value in it.
            guard !String(decoding: text, as: UTF8.self).contains("null") else { return }
            guard let copy = read(text, kind.shape) else {
                return require(false, "the JSON of \(meaning) cannot be read")
            }
            require(kind.meaning(copy) == meaning, "\(String(describing: kind.meaning(copy))) as JSON, not \(meaning)")
        })

    /// A request as JSON. What is read, printed and read again must be the same.
    private static let json = Target(
        name: "json",
        seeds: {
            kinds.enumerated().flatMap { number, kind in kind.examples.map { [UInt8(number)] + Array($0.utf8) } }
                + [Array("\u{0}{\"a\":[1,{\"b\":null}],\"key\":\"YQ\",\"rangeEnd\":\"\\u0041A==\"}".utf8)]
        },
        run: { input in
            guard let number = input.first, Int(number) < kinds.count else { return }
            let shape = kinds[Int(number)].shape
            guard let message = read(Array(input.dropFirst()), shape) else { return }
            // The printer replaces what is not UTF-8.
            guard String(validating: input.dropFirst(), as: UTF8.self) != nil else { return }
            require(read(print(message, shape), shape) == message, "\(message) changes when it is printed and read")
        })

    private static func print(_ message: [UInt8], _ shape: MessageShape) -> [UInt8] {
        var printer = JSONPrinter()
        printer.put(message[...], shape)
        return printer.bytes
    }

    private static func read(_ text: [UInt8], _ shape: MessageShape) -> [UInt8]? {
        var reader = JSONReader(text)
        return (try? reader.next(shape)) ?? nil
    }

    /// A kind of request: its description, examples, and what its bytes mean (nil if they are refused).
    private struct Kind: Sendable {
        let shape: MessageShape
        let examples: [String]
        var isFreeOfPackedLists = true
        let meaning: @Sendable ([UInt8]) -> String?

        /// - Parameter method: a method that has this request, with the package if that is not etcd's usual one.
        init<Meaning>(
            _ method: String, _ examples: String..., decode: @escaping @Sendable ([UInt8]) throws -> Meaning
        ) {
            guard let entry = calls["/etcdserverpb.\(method)"] ?? calls["/\(method)"] else {
                fatalError("there is no method \(method)")
            }
            shape = entry.request
            self.examples = examples
            meaning = { bytes in (try? decode(bytes)).map { "\($0)" } }
        }
    }

    private static let calls = EtcdServices(MemoryBackend(), maximumTransactionCount: 128).calls

    /// This order must not change, because the recorded inputs depend on it.
    private static let kinds: [Kind] = {
        var watch = Kind(
            "Watch/Watch",
            #"{"create_request":{"key":"YQ==","range_end":"Yg==","filters":["NODELETE"],"prev_kv":true}}"#,
            #"{"cancel_request":{"watch_id":"3"}}"#, #"{"progress_request":{}}"#
        ) { try WatchCommand(decoding: $0) }
        watch.isFreeOfPackedLists = false
        return [
            Kind(
                "KV/Range",
                #"{"key":"YQ==","range_end":"Yg==","limit":"3","sort_order":"DESCEND","sort_target":"MOD"}"#
            ) { try EtcdRangeRequest(decoding: $0) },
            Kind("KV/Put", #"{"key":"YQ==","value":"Yg==","lease":"7","prev_kv":true}"#) {
                try EtcdPutRequest(decoding: $0)
            },
            Kind("KV/DeleteRange", #"{"key":"YQ==","range_end":"AA=="}"#) {
                try EtcdDeleteRequest(decoding: $0)
            },
            Kind(
                "KV/Txn",
                """
                {"compare":[{"target":"CREATE","key":"YQ==","create_revision":"0"},{"target":"VALUE","key":"Yg==","value":"Yw=="}],
                "success":[{"request_put":{"key":"YQ==","value":"MQ=="}},{"request_txn":{"success":[{"request_range":{"key":"YQ=="}}]}}],
                "failure":[{"request_delete_range":{"key":"Yg=="}}]}
                """
            ) { try EtcdTransaction(decoding: $0, maximumCount: 128) },
            watch,
            Kind("Lease/LeaseGrant", #"{"TTL":30,"ID":"7"}"#) {
                try EtcdLeaseGrant(decoding: $0)
            },
            Kind("Lease/LeaseRevoke", #"{"ID":"7"}"#) { try LeaseID.decode($0) },
            Kind("Lease/LeaseTimeToLive", #"{"ID":"7","keys":true}"#) {
                try TimeToLiveRequest(decoding: $0)
            },
            Kind("Cluster/MemberAdd", #"{"peerURLs":["https://a:1"],"isLearner":true}"#) {
                try EtcdMemberChange.decodeAddition($0)
            },
            Kind("Cluster/MemberUpdate", #"{"ID":"3","peerURLs":["https://a:1"]}"#) {
                try EtcdMemberChange.decodeUpdate($0)
            },
            Kind("Maintenance/Alarm", #"{"action":"DEACTIVATE","memberID":"3","alarm":"NOSPACE"}"#) {
                try EtcdAlarmRequest(decoding: $0)
            },
            Kind("KV/Compact", #"{"revision":"9","physical":true}"#) {
                try EtcdCompaction(decoding: $0)
            },
            Kind("v3lockpb.Lock/Lock", #"{"name":"YQ==","lease":"7"}"#) { try QueueRequest.decodeLock($0) },
            Kind("v3electionpb.Election/Campaign", #"{"name":"YQ==","lease":"7","value":"Yg=="}"#) {
                try QueueRequest.decodeCampaign($0)
            },
            Kind(
                "v3electionpb.Election/Proclaim",
                #"{"leader":{"name":"YQ==","key":"YS83","rev":"9","lease":"7"},"value":"Yg=="}"#
            ) { try ProclaimRequest(decoding: $0) },
            Kind("v3electionpb.Election/Resign", #"{"leader":{"name":"YQ==","key":"YS83","rev":"9"}}"#) {
                try ResignRequest.decode($0)
            },
            Kind("v3electionpb.Election/Leader", #"{"name":"YQ=="}"#) { try LeaderRequest.decode($0) },
            Kind("v3lockpb.Lock/Unlock", #"{"key":"YS83"}"#) { try UnlockRequest.decode($0) },
            Kind("Cluster/MemberList", #"{"linearizable":true}"#) { try MemberListRequest(decoding: $0) },
            Kind("Cluster/MemberRemove", #"{"ID":"3"}"#) { try EtcdMemberChange.decodeID($0) },
            Kind("Maintenance/HashKV", #"{"revision":"9"}"#) { try HashRequest.decodeRevision($0) },
            Kind("Maintenance/MoveLeader", #"{"targetID":"3"}"#) { try MoveLeaderRequest.decodeTarget($0) },
            Kind("Auth/UserAdd", #"{"name":"a","options":{"no_password":true}}"#) { try AuthRequest.addUser($0) },
            Kind("Auth/UserGrantRole", #"{"user":"a","role":"r"}"#) { try AuthRequest.names($0) },
            Kind(
                "Auth/RoleGrantPermission", #"{"name":"r","perm":{"permType":"WRITE","key":"YQ==","range_end":"Yg=="}}"#
            ) { try AuthRequest.grantPermission($0) },
            Kind("Auth/RoleRevokePermission", #"{"role":"r","key":"YQ==","range_end":"Yg=="}"#) {
                try AuthRequest.revokePermission($0)
            },
        ]
    }()

    /// The bytes of a connection, HTTP/2 after an odd first byte and HTTP/1.1 otherwise. They arrive in pieces of the
    /// size in the second byte.
    private static let http = Target(
        name: "http",
        seeds: {
            let body = #"{"create_request":{"key":"YQ=="}}"#
            let page = "POST /v3/watch HTTP/1.1\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)"
            // Settings, a call of KV/Range with literal header fields, and a ping.
            let path = "/etcdserverpb.KV/Range"
            var fields: [UInt8] = [0x83, 0x87]
            for (name, value) in [(":path", path), ("content-type", "application/grpc"), ("te", "trailers")] {
                fields +=
                    [0, UInt8(name.utf8.count)] + Array(name.utf8) + [UInt8(value.utf8.count)] + Array(value.utf8)
            }
            let call: [UInt8] =
                [0, 0, 0, 4, 0, 0, 0, 0, 0] + [0, 0, UInt8(fields.count), 1, 4, 0, 0, 0, 1] + fields
                + [0, 0, 8, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 3, 10, 1, 97] + [0, 0, 8, 6, 0, 0, 0, 0, 0] + [
                    1, 2, 3, 4, 5, 6, 7, 8,
                ]
            return [
                [0, 255] + Array("GET /health HTTP/1.1\r\n\r\nGET /version HTTP/1.1\r\n\r\n".utf8),
                [0, 3] + Array(page.utf8), [1, 255] + call, [1, 2] + call,
            ]
        },
        run: { input in
            guard input.count > 2, let principal = try? Principal(cluster: "c", role: .client, name: "a") else {
                return
            }
            let backend = MemoryBackend()
            defer { backend.forgetWatches() }
            let services = EtcdServices(backend, maximumTransactionCount: 128)
            let connection = AcceptedConnection(principal)
            let channel = EmbeddedChannel()
            guard let address = try? SocketAddress(ipAddress: "127.0.0.1", port: 1) else { return }
            channel.connect(to: address, promise: nil)
            var bytes = Array(input.dropFirst(2))
            do {
                if input[0] % 2 == 1 {
                    try HTTP2Pipeline.add(to: channel, connection, services)
                    bytes = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8) + bytes
                } else {
                    try HTTP1Pipeline.add(to: channel, connection, services)
                }
                for start in stride(from: 0, to: bytes.count, by: Int(input[1]) + 1) {
                    let piece = bytes[start..<min(start + Int(input[1]) + 1, bytes.count)]
                    try channel.writeInbound(ByteBuffer(bytes: piece))
                    channel.embeddedEventLoop.run()
                }
            } catch {
                // The connection was refused.
            }
            channel.embeddedEventLoop.advanceTime(by: .seconds(10))
            _ = try? channel.finish(acceptAlreadyClosed: true)
        })
}
