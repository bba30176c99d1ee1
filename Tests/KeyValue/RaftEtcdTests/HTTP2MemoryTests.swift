import NIOCore
import NIOEmbedded
import NIOHTTP2
import Raft
import Testing

@testable import RaftEtcd
@testable import RaftTransport

/// The client of these tests answers pings, but gives no window unless a test does.
@Suite("Large messages over HTTP/2")
struct HTTP2MemoryTests {
    private static func put(_ byteCount: Int) -> ByteBuffer {
        var writer = WireWriter()
        writer.put(1, "a")
        writer.put(2, [UInt8](repeating: 1, count: byteCount))
        return MessageReader.framed(writer.bytes, ByteBufferAllocator())
    }

    /// Returns a lab whose key "a" has a value of this size.
    private func lab(valueBytes: Int, limits: TransportLimits = TransportLimits()) throws -> HTTP2Lab {
        let lab = try HTTP2Lab(limits: limits)
        let request = EtcdPutRequest(key: [97], value: [UInt8](repeating: 1, count: valueBytes))
        lab.backend.put(request, for: EtcdCaller(lab.connection.principal, timeout: nil)) { _ in }
        return lab
    }

    private func read(_ lab: HTTP2Lab) throws -> HTTP2StreamID { try lab.call("/etcdserverpb.KV/Range", [10, 1, 97]) }

    private func pass(seconds: Int, _ lab: HTTP2Lab) throws {
        for _ in 0..<seconds {
            lab.server.embeddedEventLoop.advanceTime(by: .seconds(1))
            try lab.pump()
        }
    }

    private func widen(_ id: HTTP2StreamID, by byteCount: Int, _ lab: HTTP2Lab) throws {
        for stream in [.rootStream, id] { try lab.write(stream, .windowUpdate(windowSizeIncrement: byteCount)) }
    }

    private func isReset(_ id: HTTP2StreamID, _ lab: HTTP2Lab) -> Bool {
        lab.frames.contains { if case .rstStream(.enhanceYourCalm) = $0.payload { $0.streamID == id } else { false } }
    }

    @Test("Large requests whose frames alternate are all answered, although only few fit into the memory")
    func alternatingRequests() throws {
        var limits = TransportLimits()
        limits.maximumPartialBytes = 256 << 10
        limits.maximumMemoryBytes = 2 << 20
        let lab = try HTTP2Lab(limits: limits)
        let ids = try (0..<12).map { _ in try lab.call("/etcdserverpb.KV/Put") }
        var rest = Self.put(100_000)
        while let part = rest.readSlice(length: min(10_000, max(1, rest.readableBytes))) {
            for id in ids {
                try lab.send(id, .data(.init(data: .byteBuffer(part), endStream: rest.readableBytes == 0)))
                #expect(lab.connection.memory.requests.byteCount < 600_000)
            }
        }
        #expect(ids.allSatisfy { lab.headers($0)["grpc-status"] == "0" })
        #expect(lab.connection.memory.requests.byteCount == 0)
    }

    @Test("A request that stops halfway is refused, and its memory goes to one that waits")
    func stalledRequest() throws {
        var limits = TransportLimits()
        limits.maximumMemoryBytes = 1 << 20
        let lab = try HTTP2Lab(limits: limits)
        let (stalled, waiting) = (try lab.call("/etcdserverpb.KV/Put"), try lab.call("/etcdserverpb.KV/Put"))
        let whole = Self.put(100_000)
        let start = ByteBuffer(bytes: whole.readableBytesView.prefix(1000))
        try lab.send(stalled, .data(.init(data: .byteBuffer(start))))
        try lab.send(waiting, .data(.init(data: .byteBuffer(whole), endStream: true)))
        #expect(lab.headers(waiting).isEmpty)
        try pass(seconds: 20, lab)
        #expect(lab.headers(stalled)["grpc-status"] == "8" && lab.headers(waiting)["grpc-status"] == "0")
    }

    @Test("More queued answers than the limit do not end the connection, and bytes that were read are released")
    func backlog() throws {
        var limits = TransportLimits()
        limits.maximumQueuedBytes = 1 << 20
        let lab = try lab(valueBytes: 1_000_000, limits: limits)
        let ids = try (0..<3).map { _ in try read(lab) }
        try widen(ids[0], by: 500_000, lab)
        #expect((2_400_000..<2_500_000).contains(lab.connection.memory.answers.byteCount))
        for id in ids { try widen(id, by: 2_000_000, lab) }
        #expect(ids.allSatisfy { lab.headers($0)["grpc-status"] == "0" })
        #expect(lab.connection.memory.answers.byteCount == 0)
    }

    @Test("Results that did not wait for memory are replaced by an error when they are far above the limit")
    func overrun() throws {
        var limits = TransportLimits()
        limits.maximumMemoryBytes = 3 << 20
        let lab = try lab(valueBytes: 4_000_000, limits: limits)
        let statuses = try (0..<24).map { _ in lab.headers(try read(lab))["grpc-status"] }
        #expect(statuses.prefix(17).allSatisfy { $0 == nil } && statuses.last == "2")
        #expect(lab.connection.memory.answers.byteCount < 72 << 20 && lab.server.isActive)
    }

    @Test("An unread call is reset if it keeps the other calls of a living client from getting memory")
    func inOwnWay() throws {
        var limits = TransportLimits()
        limits.maximumQueuedBytes = 2 << 20
        let lab = try lab(valueBytes: 400_000, limits: limits)
        let first = try read(lab)
        try pass(seconds: 20, lab)
        #expect(!isReset(first, lab))
        _ = try read(lab)
        try pass(seconds: 5, lab)
        #expect(isReset(first, lab) && lab.server.isActive)
    }

    @Test("A large answer is kept while it is read slowly, and reset when it is not; the connection stays")
    func stalledReader() throws {
        let lab = try lab(valueBytes: 5_000_000)
        let id = try read(lab)
        for _ in 0..<30 {
            try pass(seconds: 10, lab)
            try widen(id, by: 1000, lab)
        }
        #expect(!isReset(id, lab))
        try pass(seconds: 20, lab)
        #expect(isReset(id, lab) && lab.server.isActive)
        #expect(lab.connection.memory.answers.byteCount == 0)
    }

    @Test("A client that pauses for a minute keeps its connection and its answer, and one that is gone does not")
    func pause() throws {
        let lab = try lab(valueBytes: 1_000_000)
        _ = try lab.call("/etcdserverpb.Watch/Watch", [10, 3, 10, 1, 98], isLast: false)
        let id = try read(lab)
        lab.server.embeddedEventLoop.advanceTime(by: .seconds(70))
        try widen(id, by: 2_000_000, lab)
        #expect(lab.headers(id)["grpc-status"] == "0")
        lab.server.embeddedEventLoop.advanceTime(by: .seconds(130))
        #expect(!lab.server.isActive)
    }

    @Test("A stream whose frames never end with a message does not keep the messages that were read")
    func readBytes() throws {
        var reader = MessageReader(maximumBytes: 10_000)
        var bytes = ByteBuffer(bytes: [0])
        reader.append(&bytes)
        for _ in 0..<1000 {
            bytes = ByteBuffer(bytes: [0, 0, 4, 0] + [UInt8](repeating: 1, count: 1024) + [0])
            reader.append(&bytes)
            #expect(try reader.next()?.count == 1024)
        }
        #expect(reader.capacity < 10_000)
    }
}
