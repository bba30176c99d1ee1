import NIOCore
import NIOEmbedded
import NIOHPACK
import NIOHTTP2

@testable import RaftEtcd
@testable import RaftTransport

/// A client and the server's side of one connection, without a network. Use it on one thread.
final class HTTP2Lab {
    let backend = MemoryBackend()
    let connection: AcceptedConnection
    let server = EmbeddedChannel()
    private let client = EmbeddedChannel()
    private var nextStream = 1
    private(set) var frames: [HTTP2Frame] = []

    init(_ role: Role = .client, limits: TransportLimits = TransportLimits()) throws {
        connection = AcceptedConnection(try Principal(cluster: "c", role: role, name: "a"), limits: limits)
        let address = try SocketAddress(ipAddress: "127.0.0.1", port: 1)
        for channel in [server, client] { channel.connect(to: address, promise: nil) }
        try HTTP2Pipeline.add(
            to: server, connection, EtcdServices(backend, maximumTransactionCount: 128))
        try client.pipeline.syncOperations.addHandler(NIOHTTP2Handler(mode: .client))
        try pump()
    }

    /// Passes bytes in both directions until there are none.
    @_optimize(none)  // Optimized, Swift 6.3.1 releases the unused result of `writeInbound` without filling it.
    func pump() throws {
        var isDone = false
        while !isDone {
            isDone = true
            server.embeddedEventLoop.run()
            while let data = try client.readOutbound(as: IOData.self) {
                guard case .byteBuffer(let bytes) = data, server.isActive else { continue }
                try server.writeInbound(bytes)
                isDone = false
            }
            while let bytes = try server.readOutbound(as: ByteBuffer.self) {
                try client.writeInbound(bytes)
                isDone = false
            }
        }
        while let frame = try client.readInbound(as: HTTP2Frame.self) { frames.append(frame) }
    }

    func write(_ id: HTTP2StreamID, _ payload: HTTP2Frame.FramePayload) throws {
        try client.writeOutbound(HTTP2Frame(streamID: id, payload: payload))
        try pump()
    }

    /// Like ``write(_:_:)``, but data may wait in the client for the server's window.
    func send(_ id: HTTP2StreamID, _ payload: HTTP2Frame.FramePayload) throws {
        client.writeAndFlush(HTTP2Frame(streamID: id, payload: payload), promise: nil)
        try pump()
    }

    /// Begins a request, and sends the message if there is one.
    func call(
        _ path: String, _ message: [UInt8]? = nil, isLast: Bool = true, _ more: HPACKHeaders = [:]
    ) throws -> HTTP2StreamID {
        let id = HTTP2StreamID(nextStream)
        nextStream += 2
        var headers: HPACKHeaders = [
            ":method": "POST", ":scheme": "https", ":path": path, ":authority": "a", "content-type": "application/grpc",
            "te": "trailers",
        ]
        headers.add(contentsOf: more.map { ($0.name, $0.value) })
        client.write(HTTP2Frame(streamID: id, payload: .headers(.init(headers: headers))), promise: nil)
        if let message {
            let bytes = MessageReader.framed(message, ByteBufferAllocator())
            client.write(
                HTTP2Frame(streamID: id, payload: .data(.init(data: .byteBuffer(bytes), endStream: isLast))),
                promise: nil)
        }
        client.flush()
        try pump()
        return id
    }

    /// The header fields that a stream has received, one after another.
    func headers(_ id: HTTP2StreamID) -> [String: String] {
        var fields: [String: String] = [:]
        for frame in frames where frame.streamID == id {
            guard case .headers(let headers) = frame.payload else { continue }
            for (name, value, _) in headers.headers { fields[name] = value }
        }
        return fields
    }

    func body(_ id: HTTP2StreamID) -> [UInt8] {
        frames.filter { $0.streamID == id }.flatMap { frame -> [UInt8] in
            guard case .data(let data) = frame.payload, case .byteBuffer(let bytes) = data.data else { return [] }
            return Array(bytes.readableBytesView)
        }
    }
}
