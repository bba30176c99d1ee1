import NIOCore
import NIOHPACK
import NIOHTTP2
import NIOPosix
import Raft
import RaftTransport

@testable import RaftEtcd
@testable import RaftEtcdClient

/// A small etcd with a history, which tests can disturb. It listens on the loopback interface.
final class ScriptedEtcd: Sendable {
    typealias Deliver = @Sendable ([UInt8]) -> Void

    struct State {
        var events: [EtcdEvent] = []
        var revision: Int64 = 1
        /// Reads and watches of this revision and earlier ones fail.
        var compactedRevision: Int64 = 0
        /// The seconds that each lease lasts. All of them are always left.
        var leases: [Int64: Int64] = [:]
        var watches: [Deliver] = []
        var connections: [any Channel] = []
        /// How many pages were requested of a past revision: all but the first one of each copy.
        var laterPageCount = 0
        /// Called before the answer to each of them, with its number.
        var beforeLaterPage: (@Sendable (_ number: Int, inout State) -> Void)?
        var refusesConnections = false
        var checksPermissions = false
        /// Nil if the status is refused.
        var commitIndex: UInt64? = 4

        var header: EtcdHeader { EtcdHeader(clusterID: 1, memberID: 1, revision: revision, term: 1) }

        /// Makes several changes in one revision; nil deletes a key.
        mutating func commit(_ changes: KeyValuePairs<String, String?>, lease: Int64 = 0) {
            revision += 1
            commitIndex? += 1
            let new = changes.map { key, value in
                EtcdEvent(
                    isDeletion: value == nil,
                    EtcdKeyValue(
                        key: Array(key.utf8), value: Array((value ?? "").utf8), modRevision: revision,
                        lease: value == nil ? 0 : lease))
            }
            events += new
            for deliver in watches { deliver(WatchResponse(id: 0, events: new).encoded(header)) }
        }

        fileprivate func entries(_ keys: EtcdKeys, at revision: Int64) -> [EtcdKeyValue] {
            var entries: [[UInt8]: EtcdKeyValue] = [:]
            for event in events where event.entry.modRevision <= revision && keys.contains(event.entry.key) {
                entries[event.entry.key] = event.isDeletion ? nil : event.entry
            }
            return entries.values.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        }
    }

    let state = Locked(State())
    private let listener = Locked<(any Channel)?>(nil)
    var endpoint: String { "127.0.0.1:\(listener.withLock { $0?.localAddress?.port ?? 0 })" }

    static func start() async throws -> ScriptedEtcd {
        let server = ScriptedEtcd()
        let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let isRefused = server.state.withLock { state in
                        state.connections.append(channel)
                        return state.refusesConnections
                    }
                    guard !isRefused else {
                        return try channel.pipeline.syncOperations.addHandler(ClosingHandler())
                    }
                    try channel.pipeline.syncOperations.addHandler(
                        NIOHTTP2Handler(mode: .server, eventLoop: channel.eventLoop) { stream in
                            stream.eventLoop.makeCompletedFuture {
                                try stream.pipeline.syncOperations.addHandler(ScriptedCall(server))
                            }
                        })
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        server.listener.withLock { $0 = channel }
        return server
    }

    func stop() async {
        dropConnections()
        try? await listener.withLock { $0 }?.close()
    }

    func dropConnections() {
        let connections = state.withLock { state in
            defer { (state.connections, state.watches) = ([], []) }
            return state.connections
        }
        for connection in connections { connection.close(promise: nil) }
    }

    func commit(_ changes: KeyValuePairs<String, String?>, lease: Int64 = 0) {
        state.withLock { $0.commit(changes, lease: lease) }
    }

    // MARK: Answers

    fileprivate func answer(_ path: String, _ request: [UInt8]) throws -> [UInt8] {
        switch path {
        case "/etcdserverpb.KV/Range":
            let range = try EtcdRangeRequest(decoding: request)
            return try state.withLock { state in
                if range.revision > 0 {
                    state.laterPageCount += 1
                    state.beforeLaterPage?(state.laterPageCount, &state)
                }
                let revision = range.revision > 0 ? range.revision : state.revision
                guard revision > state.compactedRevision else { throw EtcdError.compacted }
                let all = state.entries(range.keys, at: revision)
                let entries = range.limit > 0 ? Array(all.prefix(Int(range.limit))) : all
                return state.header.response(
                    EtcdRangeResponse(
                        revision: state.revision, entries: entries, hasMore: entries.count < all.count,
                        count: Int64(all.count)))
            }
        case "/etcdserverpb.Auth/AuthStatus":
            return state.withLock { state in
                let isEnabled = state.checksPermissions
                return state.header.response { writer in writer.put(2, isEnabled) }
            }
        case "/etcdserverpb.Maintenance/Status":
            return try state.withLock { state in
                guard let index = state.commitIndex else { throw EtcdError.permissionDenied }
                return state.header.response { writer in writer.put(5, index) }
            }
        case "/etcdserverpb.Lease/LeaseTimeToLive":
            var lease: Int64 = 0
            try EtcdConnection.forEachField(of: request[...]) { number, value in
                if number == 1, case .varint(let id) = value { lease = Int64(bitPattern: id) }
            }
            return state.withLock { state in
                state.header.response { writer in
                    writer.put(2, lease)
                    writer.put(3, state.leases[lease] ?? -1)
                    writer.put(4, state.leases[lease] ?? 0)
                }
            }
        default: throw RPCStatus(.unimplemented, "\(path) is not in the script")
        }
    }

    /// Answers one message of a watch.
    fileprivate func watch(_ request: [UInt8], _ deliver: @escaping Deliver) throws {
        switch try WatchCommand(decoding: request) {
        case .create(let creation):
            state.withLock { state in
                deliver(WatchResponse(id: 0, isCreated: true).encoded(state.header))
                guard creation.request.startRevision > state.compactedRevision else {
                    let end = WatchResponse(id: 0, isCancelled: true, compactRevision: state.compactedRevision + 1)
                    return deliver(end.encoded(state.header))
                }
                let missed = state.events.filter { $0.entry.modRevision >= creation.request.startRevision }
                if !missed.isEmpty { deliver(WatchResponse(id: 0, events: missed).encoded(state.header)) }
                state.watches.append(deliver)
            }
        case .progress:
            state.withLock { deliver(WatchResponse(id: WatchResponse.noWatch).encoded($0.header)) }
        case .cancel, .unknown: break
        }
    }
}

/// Closes each connection at once.
private final class ClosingHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    func channelActive(context: ChannelHandlerContext) { context.close(promise: nil) }
}

/// The server's end of one gRPC call.
private final class ScriptedCall: ChannelInboundHandler {
    typealias InboundIn = HTTP2Frame.FramePayload
    typealias OutboundOut = HTTP2Frame.FramePayload

    private let server: ScriptedEtcd
    private var path = ""
    private var reader = MessageReader(maximumBytes: 1 << 20)
    private var hasBegun = false

    init(_ server: ScriptedEtcd) { self.server = server }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .headers(let headers): path = headers.headers.first { $0.name == ":path" }?.value ?? ""
        case .data(let data):
            guard case .byteBuffer(var bytes) = data.data else { return }
            reader.append(&bytes)
            do {
                while let request = try reader.next() { try answer(request, context) }
            } catch {
                let status = error as? RPCStatus ?? RPCStatus(.internal, "\(error)")
                end(context, status)
            }
        default: break
        }
    }

    private func answer(_ request: [UInt8], _ context: ChannelHandlerContext) throws {
        guard path != "/etcdserverpb.Watch/Watch" else {
            let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
            let eventLoop = context.eventLoop
            return try server.watch(request) { message in
                eventLoop.execute {
                    let (call, context) = bound.value
                    if context.channel.isActive { call.send(message, context) }
                }
            }
        }
        send(try server.answer(path, request), context)
        end(context, nil)
    }

    private func begin(_ context: ChannelHandlerContext) {
        guard !hasBegun else { return }
        hasBegun = true
        let headers: HPACKHeaders = [":status": "200", "content-type": "application/grpc"]
        context.write(wrapOutboundOut(.headers(.init(headers: headers))), promise: nil)
    }

    private func send(_ message: [UInt8], _ context: ChannelHandlerContext) {
        begin(context)
        let bytes = MessageReader.framed(message, ByteBufferAllocator())
        context.writeAndFlush(wrapOutboundOut(.data(.init(data: .byteBuffer(bytes)))), promise: nil)
    }

    private func end(_ context: ChannelHandlerContext, _ status: RPCStatus?) {
        begin(context)
        let trailers: HPACKHeaders = [
            "grpc-status": "\(status?.code.rawValue ?? 0)",
            "grpc-message": PercentEncoding.encode(status?.message ?? ""),
        ]
        context.writeAndFlush(wrapOutboundOut(.headers(.init(headers: trailers, endStream: true))), promise: nil)
    }
}
