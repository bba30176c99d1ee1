internal import NIOCore
internal import NIOHPACK
internal import NIOHTTP2
internal import RaftEtcd
internal import RaftTransport

/// The client's end of a gRPC call. It sits in the channel of an HTTP/2 stream. One task at a time reads its messages.
///
/// While a message waits for its reader, nothing more is read. The server then stops at the end of the stream's window.
final class OutgoingCall: ChannelDuplexHandler, @unchecked Sendable {
    // @unchecked: all mutable state belongs to the event loop's thread.
    typealias InboundIn = HTTP2Frame.FramePayload
    typealias OutboundIn = HTTP2Frame.FramePayload
    typealias OutboundOut = HTTP2Frame.FramePayload
    typealias Reading = CheckedContinuation<Result<[[UInt8]], RPCStatus>, Never>

    private let eventLoop: any EventLoop
    /// What is sent as soon as the stream is open.
    private var opening: [HTTP2Frame.FramePayload]
    /// Explains the end of the connection.
    private let connectionFailure: @Sendable () -> RPCStatus
    private var context: ChannelHandlerContext?
    private var isOpen = false
    private var reader: MessageReader
    private var messages: [[UInt8]] = []
    private var holdsRead = false
    private var end: Result<Void, RPCStatus>?
    private var waiting: Reading?

    /// - Parameter isLast: whether `message` is all that will be sent.
    init(
        _ headers: HPACKHeaders, _ message: [UInt8], isLast: Bool, maximumBytes: Int, on eventLoop: any EventLoop,
        connectionFailure: @escaping @Sendable () -> RPCStatus
    ) {
        self.eventLoop = eventLoop
        self.connectionFailure = connectionFailure
        reader = MessageReader(maximumBytes: maximumBytes)
        opening = [.headers(.init(headers: headers)), Self.data(message, isLast: isLast)]
    }

    private static func data(_ message: [UInt8], isLast: Bool) -> HTTP2Frame.FramePayload {
        .data(.init(data: .byteBuffer(MessageReader.framed(message, ByteBufferAllocator())), endStream: isLast))
    }

    // MARK: The caller, on any thread

    /// Returns all messages that have arrived, and waits for one if there are none. After the last one, returns nothing
    /// if the call has succeeded.
    func next() async throws(RPCStatus) -> [[UInt8]] {
        let result = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                eventLoop.execute { self.take(continuation) }
            }
        } onCancel: {
            cancel()
        }
        return try result.get()
    }

    /// Sends another message. Ignored after the end of the call.
    func send(_ message: [UInt8]) {
        eventLoop.execute { [self] in
            guard end == nil else { return }
            let payload = Self.data(message, isLast: false)
            guard isOpen, let context else { return opening.append(payload) }
            context.writeAndFlush(wrapOutboundOut(payload), promise: nil)
        }
    }

    func cancel() { fail(RPCStatus(.cancelled, "the caller cancelled")) }

    /// Ends the call, and tells the server if it does not know.
    func fail(_ status: RPCStatus) {
        eventLoop.execute { [self] in
            finish(.failure(status))
            context?.close(promise: nil)
        }
    }

    // MARK: The stream, on its event loop

    private func take(_ reading: Reading) {
        if !messages.isEmpty {
            reading.resume(returning: .success(messages))
            messages = []
            if holdsRead {
                holdsRead = false
                context?.read()
            }
        } else if let end {
            reading.resume(returning: end.map { [] })
        } else {
            waiting = reading
        }
    }

    private func finish(_ result: Result<Void, RPCStatus>) {
        guard end == nil else { return }
        end = result
        waiting.take()?.resume(returning: result.map { [] })
    }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        if context.channel.isActive { open(context) }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        finish(.failure(connectionFailure()))
    }

    func channelActive(context: ChannelHandlerContext) { open(context) }

    private func open(_ context: ChannelHandlerContext) {
        guard !isOpen else { return }
        isOpen = true
        // The call may have ended before there was a stream.
        guard end == nil else { return context.close(promise: nil) }
        for payload in opening { context.write(wrapOutboundOut(payload), promise: nil) }
        opening = []
        context.flush()
    }

    func read(context: ChannelHandlerContext) {
        if messages.isEmpty { context.read() } else { holdsRead = true }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard end == nil else { return }
        switch unwrapInboundIn(data) {
        case .headers(let headers): received(headers.headers, isLast: headers.endStream)
        case .data(let data):
            guard case .byteBuffer(var bytes) = data.data else { return }
            reader.append(&bytes)
            do throws(RPCStatus) {
                while let message = try reader.next() { messages.append(message) }
                if !messages.isEmpty, let reading = waiting.take() { take(reading) }
            } catch {
                finish(.failure(error))
                return context.close(promise: nil)
            }
            if data.endStream { finish(.failure(RPCStatus(.internal, "the server ended a call without a status"))) }
        default: break
        }
    }

    private func received(_ headers: HPACKHeaders, isLast: Bool) {
        func first(_ name: String) -> String? { headers.first(name: name) }
        if let status = first(":status"), status != "200" {
            return finish(
                .failure(RPCStatus(.unimplemented, "the server answered with HTTP status \(status) instead of gRPC")))
        }
        guard let code = first("grpc-status") else {
            if isLast { finish(.failure(RPCStatus(.internal, "the server ended a call without a status"))) }
            return
        }
        guard code != "0" else { return finish(.success(())) }
        finish(
            .failure(
                RPCStatus(
                    UInt8(code).map { RPCStatus.Code(rawValue: $0) } ?? .unknown,
                    PercentEncoding.decode(first("grpc-message") ?? "no reason given"))))
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        finish(.failure(RPCStatus(.unavailable, "the server ended the call: \(describe(error))")))
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) { finish(.failure(connectionFailure())) }
}

extension HPACKHeaders {
    fileprivate func first(name: String) -> String? { first { $0.name == name }?.value }
}

extension PercentEncoding {
    /// Returns the original text. What is not the encoding of a byte stays as it is.
    static func decode(_ text: String) -> String {
        var bytes: [UInt8] = []
        var rest = Array(text.utf8)[...]
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "%"), rest.count >= 2,
                let decoded = UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16)
            {
                bytes.append(decoded)
                rest = rest.dropFirst(2)
            } else {
                bytes.append(byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
