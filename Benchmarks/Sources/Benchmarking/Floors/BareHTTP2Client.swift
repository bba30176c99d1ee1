internal import CBareTLS
internal import Glibc
internal import NIOCore
internal import NIOHPACK

/// One HTTP/2 connection to a node on this machine, for calls of etcd's protocol. It blocks its thread.
///
/// It shares no code with the server. Like Go's client, it sends a frame of each call in turn. Unlike a real client, it
/// can leave answers unread, and it only counts their bytes.
package final class BareHTTP2Client {
    package final class Call {
        /// The status of gRPC, or that of HTTP for other requests; -1 if the call was reset; nil while it is open.
        package fileprivate(set) var status: Int?
        /// The number of gRPC messages that have arrived completely.
        package fileprivate(set) var messageCount = 0
        /// The first bytes of the newest message.
        package fileprivate(set) var start: [UInt8] = []

        fileprivate let id: UInt32
        fileprivate let ends: Bool
        fileprivate let reads: Bool
        fileprivate var body: ArraySlice<UInt8>
        fileprivate var window: Int
        fileprivate var unreturnedBytes = 0
        fileprivate var httpStatus = 0
        private var head: [UInt8] = []
        private var missingBytes = 0

        fileprivate init(id: UInt32, body: [UInt8], window: Int, ends: Bool, reads: Bool) {
            self.id = id
            self.body = body[...]
            self.window = window
            self.ends = ends
            self.reads = reads
        }

        fileprivate func received(_ bytes: inout ByteBuffer) {
            while bytes.readableBytes > 0 {
                if head.count < 5 {
                    head += bytes.readBytes(length: min(5 - head.count, bytes.readableBytes)) ?? []
                    guard head.count == 5 else { return }
                    missingBytes = head.dropFirst().reduce(0) { $0 << 8 | Int($1) }
                    start = []
                }
                let count = min(missingBytes, bytes.readableBytes)
                if start.count < 256 { start += bytes.readableBytesView.prefix(min(count, 256)) }
                bytes.moveReaderIndex(forwardBy: count)
                missingBytes -= count
                if missingBytes == 0 { (head, messageCount) = ([], messageCount + 1) }
            }
        }
    }

    private enum Frame: UInt8 {
        case data = 0
        case headers = 1
        case reset = 3
        case settings = 4
        case ping = 6
        case windowUpdate = 8
    }

    private static let frameBytes = 16 << 10
    private static let streamWindow = 1 << 20

    private let socket: Int32
    private let stream: OpaquePointer
    private var (encoder, decoder) = (HPACKEncoder(allocator: .init()), HPACKDecoder(allocator: .init()))
    private var (input, output) = (ByteBuffer(), ByteBuffer())
    private var calls: [UInt32: Call] = [:]
    /// The calls with bytes to send.
    private var sending: [Call] = []
    private var nextID: UInt32 = 1
    private var (window, initialWindow, unreturnedBytes) = (65_535, 65_535, 0)
    private var hasSettings = false

    package init(port: UInt16, certificate: String, key: String) throws {
        guard let caller = bare_tls_caller_new(certificate, key, "h2") else {
            throw BenchmarkError("cannot use the certificate \(certificate)")
        }
        defer { bare_tls_caller_free(caller) }
        let socket = try Loopback.connect(to: port)
        Loopback.tune(socket)
        guard let stream = bare_tls_open(caller, socket) else {
            close(socket)
            throw BenchmarkError("the handshake with port \(port) failed")
        }
        (self.socket, self.stream) = (socket, stream)
        _ = fcntl(socket, F_SETFL, O_NONBLOCK)
        output.writeString("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        putHead(.settings, byteCount: 6)
        output.writeMultipleIntegers(4 as UInt16, UInt32(Self.streamWindow))
        widen(0, by: 1 << 30)
        guard run(until: { hasSettings }) else { throw BenchmarkError("port \(port) sent no settings") }
    }

    deinit {
        bare_tls_close(stream)
        close(socket)
    }

    /// Begins a call.
    ///
    /// - Parameters:
    ///   - ends: Whether `body` is all that the client sends.
    ///   - reads: Whether to take more of the answer than its first window.
    @discardableResult
    package func begin(
        _ path: String, _ body: [UInt8], type: String = "application/grpc", ends: Bool = true, reads: Bool = true
    ) throws -> Call {
        let call = Call(id: nextID, body: body, window: initialWindow, ends: ends, reads: reads)
        nextID += 2
        var fields = ByteBuffer()
        try encoder.encode(
            headers: [
                ":method": "POST", ":scheme": "https", ":path": path, ":authority": "localhost", "content-type": type,
                "te": "trailers",
            ], to: &fields)
        putHead(.headers, flags: 4, call.id, byteCount: fields.readableBytes)
        output.writeBuffer(&fields)
        calls[call.id] = call
        sending.append(call)
        return call
    }

    /// Sends and receives until a condition is true.
    ///
    /// - Returns: false if the connection has ended, or no call has made progress for `patience`.
    @discardableResult
    package func run(patience: Duration = .seconds(30), until isDone: () -> Bool) -> Bool {
        var deadline = ContinuousClock.now + patience
        while !isDone() {
            fillOutput()
            let sent = output.readableBytes == 0 ? 0 : output.withUnsafeReadableBytes(write)
            var received: Int32 = 0
            input.writeWithUnsafeMutableBytes(minimumWritableBytes: Self.frameBytes) { room in
                received = bare_tls_read(stream, room.baseAddress, Int32(Self.frameBytes))
                return max(0, Int(received))
            }
            guard sent >= 0, received >= 0 else { return false }
            output.moveReaderIndex(forwardBy: sent)
            if output.readableBytes == 0 { output.clear() }
            let hasProgress = readFrames()
            let now = ContinuousClock.now
            if hasProgress { deadline = now + patience } else if now > deadline { return false }
            guard sent == 0, received == 0 else { continue }
            var file = pollfd(fd: socket, events: Int16(POLLIN | (output.readableBytes > 0 ? POLLOUT : 0)), revents: 0)
            poll(&file, 1, 20)
        }
        return true
    }

    private func write(_ bytes: UnsafeRawBufferPointer) -> Int {
        Int(bare_tls_write(stream, bytes.baseAddress, Int32(min(bytes.count, Self.frameBytes))))
    }

    // MARK: Frames

    private func putHead(_ frame: Frame, flags: UInt8 = 0, _ id: UInt32 = 0, byteCount: Int) {
        output.writeMultipleIntegers(UInt32(byteCount) << 8 | UInt32(frame.rawValue), flags, id)
    }

    private func widen(_ id: UInt32, by byteCount: Int) {
        putHead(.windowUpdate, id, byteCount: 4)
        output.writeInteger(UInt32(byteCount))
    }

    private func fillOutput() {
        guard output.readableBytes == 0 else { return }
        sending.removeAll { call in
            guard call.status == nil else { return true }
            let count = min(call.body.count, Self.frameBytes, call.window, window)
            guard count > 0 else { return false }
            putHead(.data, flags: call.ends && count == call.body.count ? 1 : 0, call.id, byteCount: count)
            output.writeBytes(call.body.prefix(count))
            call.body = call.body.dropFirst(count)
            call.window -= count
            window -= count
            // A call without a window comes back when it gets one.
            return call.body.isEmpty || call.window == 0
        }
    }

    /// - Returns: Whether a frame of a call has arrived.
    private func readFrames() -> Bool {
        var hasProgress = false
        while let word: UInt32 = input.getInteger(at: input.readerIndex), input.readableBytes >= 9 + Int(word >> 8),
            let (_, flags, id) = input.readMultipleIntegers(as: (UInt32, UInt8, UInt32).self),
            var payload = input.readSlice(length: Int(word >> 8))
        {
            hasProgress = hasProgress || id != 0
            guard let frame = Frame(rawValue: UInt8(truncatingIfNeeded: word)) else { continue }
            handle(frame, flags: flags, calls[id], isOfConnection: id == 0, &payload)
        }
        input.discardReadBytes()
        return hasProgress
    }

    private func handle(_ frame: Frame, flags: UInt8, _ call: Call?, isOfConnection: Bool, _ payload: inout ByteBuffer)
    {
        switch frame {
        case .data:
            unreturnedBytes += payload.readableBytes
            if unreturnedBytes >= 1 << 24 {
                widen(0, by: unreturnedBytes)
                unreturnedBytes = 0
            }
            guard let call else { return }
            call.unreturnedBytes += payload.readableBytes
            call.received(&payload)
            if flags & 1 != 0 { return end(call, call.httpStatus) }
            guard call.reads, call.unreturnedBytes >= Self.streamWindow / 4 else { return }
            widen(call.id, by: call.unreturnedBytes)
            call.unreturnedBytes = 0
        case .headers:
            let fields = (try? decoder.decodeHeaders(from: &payload)) ?? [:]
            guard let call else { return }
            call.httpStatus = fields.first(name: ":status").flatMap { Int($0) } ?? call.httpStatus
            if flags & 1 != 0 { end(call, fields.first(name: "grpc-status").flatMap { Int($0) } ?? call.httpStatus) }
        case .reset: if let call { end(call, -1) }
        case .settings where flags == 0:
            while let (name, value) = payload.readMultipleIntegers(as: (UInt16, UInt32).self) {
                if name == 4 { initialWindow = Int(value) }
            }
            putHead(.settings, flags: 1, byteCount: 0)
            hasSettings = true
        case .ping where flags == 0:
            putHead(.ping, flags: 1, byteCount: payload.readableBytes)
            output.writeBuffer(&payload)
        case .windowUpdate:
            let byteCount = Int(payload.readInteger(as: UInt32.self) ?? 0)
            if isOfConnection { window += byteCount }
            guard let call else { return }
            if call.window == 0, !call.body.isEmpty { sending.append(call) }
            call.window += byteCount
        case .settings, .ping: break
        }
    }

    private func end(_ call: Call, _ status: Int) {
        call.status = status
        calls[call.id] = nil
    }
}
