internal import RaftTransport

/// Gives a stream its messages while the body of its request is still arriving.
final class GatewayFeed: HTTPBodyReader, @unchecked Sendable {
    // @unchecked: only the connection's event loop uses it.
    /// The maximum size of one message. Those of streams have at most two keys.
    static let maximumBytes = 64 << 10

    private var target: (shape: MessageShape, stream: MessageStream, handler: any MessageStreamHandler)?
    /// The beginning of the next message, and where it has ended so far.
    private var text: [UInt8] = []
    private var depth = 0
    private var isInString = false
    private var isEscaped = false

    func begin(_ shape: MessageShape, _ stream: MessageStream, _ handler: any MessageStreamHandler) {
        target = (shape, stream, handler)
    }

    func append(_ bytes: some Sequence<UInt8>) {
        guard let stream = target?.stream else { return }
        for byte in bytes where !stream.isEnded && (depth > 0 || byte > 0x20) {
            text.append(byte)
            scan(byte)
            if depth <= 0 { deliver() }
            if text.count > Self.maximumBytes {
                stream.end(
                    RPCStatus(.resourceExhausted, "a message of the stream has more than \(Self.maximumBytes) bytes"))
            }
        }
    }

    func finish() {
        deliver()
        if let target, !target.stream.isEnded { target.handler.receivedAll() }
    }

    private func scan(_ byte: UInt8) {
        if isEscaped {
            isEscaped = false
        } else if byte == UInt8(ascii: "\"") {
            isInString.toggle()
        } else if isInString {
            isEscaped = byte == UInt8(ascii: "\\")
        } else if byte == UInt8(ascii: "{") || byte == UInt8(ascii: "}") {
            depth += byte == UInt8(ascii: "{") ? 1 : -1
        }
    }

    private func deliver() {
        guard let target, !target.stream.isEnded else { return }
        var reader = JSONReader(text)
        text = []
        do throws(RPCStatus) {
            if let message = try reader.next(target.shape) { target.handler.received(message) }
        } catch {
            target.stream.end(error)
        }
    }
}
