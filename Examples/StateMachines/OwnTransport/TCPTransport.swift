import NIOCore
import NIOPosix
import Raft
import RaftTransport
import Synchronization

/// Carries the messages of one node over plain TCP on this machine, with one connection for each link. The caller first
/// sends its hello, and gets the other node's hello or a refusal.
///
/// It believes the hello. A real transport must authenticate the other node.
final class TCPTransport: Transport {
    private struct State {
        var receiver: (any PeerReceiver)?
        var channels: [any Channel] = []
    }

    private let state = Mutex(State())
    private let group = MultiThreadedEventLoopGroup.singleton

    /// Returns the node's address, which is a free port.
    func listen() async throws -> String {
        let listener = try await ServerBootstrap(group: group).childChannelInitializer { channel in
            channel.eventLoop.makeCompletedFuture { try self.serve(channel) }
        }.bind(host: "127.0.0.1", port: 0).get()
        keep(listener)
        return "\(listener.localAddress?.port ?? 0)"
    }

    func start(_ receiver: any PeerReceiver) { state.withLock { $0.receiver = receiver } }

    func connect(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink {
        let link = Link(observer)
        ClientBootstrap(group: group).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture { try self.call(peer, on: channel, for: link) }
        }.connect(host: "127.0.0.1", port: Int(address) ?? 0).flatMap { $0.closeFuture }.whenComplete { _ in
            link.failed(LinkFailure("there is no connection to node \(peer) at \(address)"))
        }
        return link
    }

    func stop() {
        let ended = state.withLock { exchange(&$0, with: State()) }
        for channel in ended.channels { channel.close(promise: nil) }
    }

    /// Answers the hello, and then passes requests on for as long as the node admits the caller.
    private func serve(_ channel: any Channel) throws {
        let receiver = try begin(channel)
        var caller: Hello?
        try Frames.read(from: channel) { _, bytes in
            if let caller {
                let request = try PeerRequest(protobuf: bytes)
                guard receiver.admit(caller) == .accepted else { throw LinkFailure("the members have changed") }
                guard request.sender == caller.node else { throw LinkFailure("a request names another sender") }
                return receiver.receive(request, reply: Reply(channel))
            }
            let hello = try Hello(protobuf: bytes)
            let admission = receiver.admit(hello)
            switch admission {
            case .accepted: channel.send(.message, receiver.hello.protobuf)
            case .refused(let reason): channel.send(.refusal, Array(reason.utf8))
            case .removed(let reason): channel.send(.removal, Array(reason.utf8))
            }
            guard admission == .accepted else { throw LinkFailure("node \(hello.node) is refused") }
            caller = hello
        }
    }

    /// Sends the hello, checks the answer, and then passes replies on.
    private func call(_ peer: NodeID, on channel: any Channel, for link: Link) throws {
        let receiver = try begin(channel)
        var isOpen = false
        try Frames.read(from: channel) { kind, bytes in
            if isOpen { return link.received(try PeerReply(protobuf: bytes)) }
            guard kind == .message else {
                let failure = LinkFailure(String(decoding: bytes, as: UTF8.self), isRemoval: kind == .removal)
                link.failed(failure)
                throw failure
            }
            let hello = try Hello(protobuf: bytes)
            guard hello.node == peer else { throw LinkFailure("another node answers") }
            guard receiver.admit(hello) == .accepted else { throw LinkFailure("node \(peer) is refused") }
            try link.opened(to: hello, on: channel)
            isOpen = true
        }
        channel.send(.message, receiver.hello.protobuf)
    }

    /// Returns the node for a new connection.
    private func begin(_ channel: any Channel) throws -> any PeerReceiver {
        guard let receiver = state.withLock({ $0.receiver }) else { throw LinkFailure("the node does not run") }
        keep(channel)
        return receiver
    }

    private func keep(_ channel: any Channel) {
        state.withLock { $0.channels.append(channel) }
        channel.closeFuture.whenComplete { _ in self.state.withLock { $0.channels.removeAll { $0 === channel } } }
    }
}

private final class Link: PeerLink {
    private struct State {
        /// Nil once the link has closed.
        var observer: (any PeerLinkObserver)?
        /// Nil unless the link is open.
        var channel: (any Channel)?
        /// The requests that wait until it is open.
        var early: [PeerRequest] = []
    }

    private let state: Mutex<State>

    init(_ observer: any PeerLinkObserver) { state = Mutex(State(observer: observer)) }

    func send(_ request: PeerRequest) {
        let channel = state.withLock { state in
            if state.observer != nil, state.channel == nil { state.early.append(request) }
            return state.channel
        }
        channel?.send(.message, request.protobuf)
    }

    func close() { state.withLock { exchange(&$0, with: State()) }.channel?.close(promise: nil) }

    func opened(to peer: Hello, on channel: any Channel) throws {
        let (observer, early) = try state.withLock { state in
            guard let observer = state.observer else { throw LinkFailure("the link was closed") }
            state.channel = channel
            return (observer, exchange(&state.early, with: []))
        }
        for request in early { channel.send(.message, request.protobuf) }
        observer.linkOpened(to: peer)
    }

    func received(_ reply: PeerReply) { state.withLock { $0.observer }?.linkReceived(reply) }

    func failed(_ reason: LinkFailure) { state.withLock { exchange(&$0, with: State()) }.observer?.linkClosed(reason) }
}

private final class Reply: ReplyPath {
    private let channel: any Channel

    init(_ channel: any Channel) { self.channel = channel }

    func send(_ reply: PeerReply) { channel.send(.message, reply.protobuf) }
}
