import NIOCore
import NIOEmbedded
import NIOHPACK
import NIOHTTP2
import Raft
import Testing

@testable import RaftEtcd
@testable import RaftTransport

@Suite("Compressed requests, backups and streams without a leader")
struct HTTP2StreamTests {
    /// A put of 100,000 zeros to the key "a", as `gzip` writes it.
    private static let put: [UInt8] =
        [
            31, 139, 8, 0, 0, 0, 0, 0, 2, 3, 237, 193, 33, 1, 0, 48, 8, 0, 176, 99, 46, 46, 223, 144, 64, 116, 32, 42,
            53, 16, 219, 94, 228, 239, 186, 7,
        ] + [UInt8](repeating: 0, count: 96) + [88, 107, 0, 28, 140, 148, 125, 167, 134, 1, 0]

    private func put(_ message: [UInt8], on lab: HTTP2Lab) throws -> HTTP2StreamID {
        let id = try lab.call("/etcdserverpb.KV/Put", nil, ["grpc-encoding": "gzip"])
        let bytes = ByteBuffer(bytes: [1, 0, 0, 0, UInt8(message.count)] + message)
        try lab.write(id, .data(.init(data: .byteBuffer(bytes), endStream: true)))
        return id
    }

    @Test("A compressed request is expanded when there is memory for it")
    func gzip() throws {
        let lab = try HTTP2Lab()
        #expect(lab.headers(try put(Self.put, on: lab))["grpc-status"] == "0")
        lab.connection.memory.requests.change(by: 1 << 30)
        let id = try put(Self.put, on: lab)
        #expect(lab.headers(id).isEmpty)
        lab.connection.memory.requests.change(by: -(1 << 30))
        try lab.pump()
        #expect(lab.headers(id)["grpc-status"] == "0" && lab.connection.memory.requests.byteCount == 0)
    }

    @Test("A compressed request that is damaged, or lies about its size, is refused")
    func damaged() throws {
        let lab = try HTTP2Lab()
        for (message, code) in [
            (Self.put.dropLast(4) + [9, 0, 0, 0], "13"), (Self.put.dropLast() + [9], "8"), ([1], "13"),
            (Self.put.dropFirst(), "13"),
        ] {
            #expect(lab.headers(try put(Array(message), on: lab))["grpc-status"] == code)
        }
    }

    @Test("A backup ends with zeros up to a multiple of 512 bytes, and their SHA-256")
    func backup() throws {
        let lab = try HTTP2Lab(.admin)
        let id = try lab.call("/etcdserverpb.Maintenance/Snapshot", [])
        for _ in 0..<4 { try lab.pump() }
        var (reader, body) = (MessageReader(maximumBytes: 1000), ByteBuffer(bytes: lab.body(id)))
        reader.append(&body)
        var file: [UInt8] = []
        while let message = try reader.next() {
            var fields = WireReader(message[...])
            while let field = fields.next() { if case .bytes(let bytes) = field.value { file += bytes } }
        }
        let expected = [3, 2, 1].flatMap { [UInt8](repeating: $0, count: 300) } + [UInt8](repeating: 0, count: 124)
        #expect(
            X509Certificate.hex(file.suffix(32)) == "caafbbcce488839f9b5c14083c208264044b79881145159096d91e7482e46a2c")
        #expect(Array(file.dropLast(32)) == expected && lab.headers(id)["grpc-status"] == "0")
    }

    @Test("Only the streams that require a leader end when it is lost")
    func lostLeader() throws {
        let lab = try HTTP2Lab()
        let ids = try [["hasleader": "true"], [:]].map {
            try lab.call("/etcdserverpb.Watch/Watch", [10, 3, 10, 1, 97], isLast: false, $0)
        }
        lab.backend.loseLeader()
        lab.server.embeddedEventLoop.advanceTime(by: .seconds(1))
        try lab.pump()
        #expect(ids.map { lab.headers($0)["grpc-message"] } == ["etcdserver: no leader", nil])
    }
}
