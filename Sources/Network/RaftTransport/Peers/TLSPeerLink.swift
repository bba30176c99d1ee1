internal import NIOCore
internal import Raft

/// A link to a peer: a stream on the connection that all links to this peer share.
final class TLSPeerLink: PeerLink, RPCStreamHandler, Sendable {
    private struct State {
        /// The stream; nil until the link is open.
        var stream: RPCStream?
        /// The number of unanswered forwarded writes on `stream`.
        var forwardCount = 0
        /// The streams from before the connection moved, on which replies may still arrive.
        var former: [(stream: RPCStream, forwardCount: Int)] = []
        var isClosed = false
        /// Requests that were sent before the link was open.
        var early: [PeerRequest] = []

        /// - Returns: the streams to end.
        mutating func close() -> [RPCStream] {
            defer { (isClosed, stream, former, early) = (true, nil, [], []) }
            return former.map(\.stream) + (stream.map { [$0] } ?? [])
        }

        mutating func noteAnswered(_ count: Int, on stream: RPCStream) {
            if let at = former.firstIndex(where: { $0.stream === stream }) {
                former[at].forwardCount -= count
            } else {
                forwardCount -= count
            }
        }
    }

    /// How many requests may wait for the link to open; later ones are dropped. Forwarded writes do not count: their
    /// callers wait for them, and the forwarding side limits their number.
    private static let maximumEarly = 64

    let peer: NodeID
    let purpose: Purpose
    private let eventLoop: any EventLoop
    private let observer: any PeerLinkObserver
    /// Notifies the connection's owner that this link has ended.
    private let onEnd: @Sendable (TLSPeerLink) -> Void
    private let compressor = RequestCompressor()
    private let state = Locked(State())

    init(
        to peer: NodeID, _ purpose: Purpose, on eventLoop: any EventLoop, _ observer: any PeerLinkObserver,
        onEnd: @escaping @Sendable (TLSPeerLink) -> Void
    ) {
        self.peer = peer
        self.purpose = purpose
        self.eventLoop = eventLoop
        self.observer = observer
        self.onEnd = onEnd
    }

    // MARK: From the node

    func send(_ request: PeerRequest) {
        // Snapshot pieces are large, so they are not encoded on the node's loop.
        guard purpose == .snapshot else { return sendNow(request) }
        eventLoop.execute { self.sendNow(request) }
    }

    private func sendNow(_ request: PeerRequest) {
        let stream = state.withLock { state -> RPCStream? in
            let forwardCount = if case .forward(let write) = request { write.commandCount } else { 0 }
            state.forwardCount += forwardCount
            let isKept = forwardCount > 0 || state.early.count < Self.maximumEarly
            if state.stream == nil, !state.isClosed, isKept { state.early.append(request) }
            return state.isClosed ? nil : state.stream
        }
        if let stream { put(request, on: stream) }
    }

    private func put(_ request: PeerRequest, on stream: RPCStream) {
        let isUrgent =
            switch request {
            // A request to start an election must not overtake the entries before it.
            case .append, .snapshot, .forward, .timeoutNow: false
            case .vote, .heartbeat, .readIndex: true
            }
        var bytes: [UInt8] = []
        compressor.encode(request, to: &bytes)
        guard !stream.send(bytes, isUrgent: isUrgent), !stream.isEnded else { return }
        // A silently lost request would be waited for. A link that ends is restarted.
        stream.end(
            RPCStatus(
                .resourceExhausted,
                "a request of \(bytes.count) bytes could not be sent: it is larger than 4 MiB, or the peer reads too slowly"
            ))
    }

    func close() {
        end(state.withLock { $0.close() })
        onEnd(self)
    }

    // MARK: From the connection, on the loop

    var isClosed: Bool { state.withLock { $0.isClosed } }

    /// Both sides have accepted each other.
    func opened(on connection: RPCConnection, _ hello: Hello, takesCompressed: Bool) {
        guard !isClosed else { return }
        compressor.set(isUnderstood: takesCompressed)
        let stream = connection.open(PeerService.link(purpose), self)
        observer.linkOpened(to: hello)
        // Send the early requests in order, before any later one: other threads see the stream only after that.
        while true {
            let early = state.withLock { state -> [PeerRequest] in
                defer { state.early = [] }
                if state.early.isEmpty || state.isClosed { state.stream = stream }
                return state.early
            }
            if early.isEmpty { break }
            for request in early { put(request, on: stream) }
        }
        if isClosed { end([stream]) }
    }

    /// Continues on the connection's new socket. The observer does not notice it.
    func moved(on connection: RPCConnection) {
        let next = connection.open(PeerService.link(purpose), self)
        let isUsed = state.withLock { state in
            guard !state.isClosed, let stream = state.stream else { return false }
            state.former.append((stream, state.forwardCount))
            (state.stream, state.forwardCount) = (next, 0)
            return true
        }
        if !isUsed { end([next]) }
    }

    private func end(_ streams: [RPCStream]) {
        for stream in streams where !stream.isEnded { stream.end(RPCStatus(.cancelled, "the link was closed")) }
    }

    /// Ends the link because it could not be opened or has broken.
    func failed(_ reason: String, isRemoval: Bool = false) {
        let (wasClosed, streams) = state.withLock { ($0.isClosed, $0.close()) }
        end(streams)
        guard !wasClosed else { return }
        observer.linkClosed(LinkFailure(reason, isRemoval: isRemoval))
        onEnd(self)
    }

    func streamReceived(_ message: [UInt8], on stream: RPCStream) {
        stream.consumed(message.count)
        do throws(RPCStatus) {
            let reply = try PeerCodec.decodeReply(message)
            let isClosed = state.withLock { state in
                if case .forward(let write) = reply { state.noteAnswered(write.commandCount, on: stream) }
                return state.isClosed
            }
            if !isClosed { observer.linkReceived(reply) }
        } catch {
            stream.end(RPCStatus(.invalidArgument, "node \(peer) sent an invalid reply: \(error.message)"))
        }
    }

    func streamFinished(_ stream: RPCStream) {}

    func streamEnded(_ status: RPCStatus?, on stream: RPCStream) {
        let forwardCount = state.withLock { state in
            state.former.firstIndex { $0.stream === stream }.map { state.former.remove(at: $0).forwardCount }
        }
        // Raft tolerates the loss of any other reply.
        if status == ConnectionMover.moved, forwardCount == 0 { return }
        failed(status?.message ?? "node \(peer) ended the link")
    }
}
