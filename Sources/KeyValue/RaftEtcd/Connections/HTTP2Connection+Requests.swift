internal import NIOCore
internal import RaftTransport

/// Flow control of requests.
///
/// A stream begins with a window for a small message. A larger one gets the window for all of its bytes at once, when
/// the memory account has room for it. So every message that may continue can also be completed.
extension HTTP2Connection {
    static let initialStreamWindow = MemoryShare.smallBytes

    /// Lets the client send the rest of the stream's message, now or when there is memory for it.
    func offerWindow(to stream: HTTP2Stream) {
        guard !stream.isWaitingForMemory, let (window, rest) = codec.input(of: stream.id) else { return }
        let size: Int
        switch stream.use {
        case .messages where isBacklogged:
            // Each message may cause an answer, and the client does not read those.
            return
        case .call, .messages: size = stream.reader.announcedBytes ?? 0
        case .page(_, let body):
            // One byte more than the limit shows that a body is too large.
            let most = limits.maximumMessageBytes + 1
            let isSmall = body.readableBytes < Self.initialStreamWindow / 2
            size = rest.map { min(body.readableBytes + min($0, most), most) } ?? (isSmall ? 0 : most)
        case .answeringPage where stream.feed != nil && !isBacklogged: size = 0
        case .answering, .answeringPage, .finished: return
        }
        if size > Self.initialStreamWindow, stream.reservedBytes == 0 {
            guard connection.memory.requests.hasRoom else { return waitForMemory(size, for: stream) }
            reserve(size, for: stream)
        }
        let missing = max(0, size - stream.heldBytes)
        guard window < max(missing, Self.initialStreamWindow / 2) else { return }
        codec.widen(stream.id, by: missing + Self.initialStreamWindow - window)
    }

    /// Whether the stream's next message may be read. A compressed one needs memory for all that it holds.
    func mayExpand(_ stream: HTTP2Stream) -> Bool {
        guard let size = stream.reader.expandedBytes, size > Self.initialStreamWindow,
            size <= limits.maximumMessageBytes,
            stream.reservedBytes < ConnectionMemory.cost(ofRequest: size)
        else { return true }
        guard !stream.isWaitingForMemory else { return false }
        releaseRequest(of: stream)
        guard connection.memory.requests.hasRoom else {
            waitForMemory(size, for: stream)
            return false
        }
        reserve(size, for: stream)
        return true
    }

    private func reserve(_ size: Int, for stream: HTTP2Stream) {
        stream.reservedBytes = ConnectionMemory.cost(ofRequest: size)
        connection.memory.requests.change(by: stream.reservedBytes)
        stalls.lastParts[stream.id] = eventLoop.now
    }

    private func waitForMemory(_ size: Int, for stream: HTTP2Stream) {
        stream.isWaitingForMemory = true
        connection.memory.requests.wait(call: stream.id) { [self] result in
            guard case .success(let turn) = result else { return }
            eventLoop.execute { [self] in
                defer { turn.end() }
                stream.isWaitingForMemory = false
                if context != nil, streams[stream.id] != nil, stream.reader.expandedBytes != nil {
                    reserve(size, for: stream)
                    readMessages(stream)
                    if stream.isInputComplete { inputCompleted(stream) } else { offerWindow(to: stream) }
                    return drain()
                }
                guard context != nil, stream.isReceiving else { return }
                // The message may have arrived meanwhile, within the window that the client had before our settings.
                if stream.heldBytes > 0 { reserve(size, for: stream) }
                offerWindow(to: stream)
                drain()
            }
        }
    }

    /// Releases the memory of a request that its handler no longer needs.
    func releaseRequest(of stream: HTTP2Stream) {
        guard stream.reservedBytes > 0 else { return }
        stalls.lastParts[stream.id] = nil
        connection.memory.requests.change(by: -stream.reservedBytes)
        stream.reservedBytes = 0
    }

    /// Lets the client send as much again as has arrived, in large steps. The windows of the streams limit the memory.
    func returnWindow() {
        let size = min(limits.maximumPartialBytes, HTTP2Codec.maximumWindow)
        if size - codec.inboundWindow > size / 4 { codec.widen(by: size - codec.inboundWindow) }
    }
}
