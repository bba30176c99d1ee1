import NIOCore
import NIOPosix
import Raft
import RaftTransport
import Synchronization

/// Carries the messages of one node over plain TCP on this machine. Each side first sends its hello.
///
/// It believes the hello. A real transport must authenticate the other node.
final class TCPTransport: Transport {
    private struct State {
        var receiver: (any PeerReceiver)?
        var channels: [any Channel] = []
    }

    private let state = Mutex(State())
    private let group = MultiThreadedEventLoopGroup.singleton
    private var receiver: (any PeerReceiver)? { state.withLock { $0.receiver } }

    /// Returns the node's address, which is a free port.
    func listen() async throws -> String {
        let listener = try await ServerBootstrap(group: group).childChannelInitializer { channel in
            self.greet(on: channel) { _ in
            } then: { bytes, peer in
                let request = try PeerRequest(protobuf: bytes)
                guard request.sender == peer.node else { throw LinkFailure("a request names another sender") }
                self.receiver?.receive(request, reply: Reply(channel))
            }
        }.bind(host: "127.0.0.1", port: 0).get()
        keep(listener)
        return "\(listener.localAddress?.port ?? 0)"
    }

    func start(_ receiver: any PeerReceiver) { state.withLock { $0.receiver = receiver } }

    func connect(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink {
        let link = Link(observer, on: group.next())
        let connection = ClientBootstrap(group: group).channelInitializer { channel in
            self.greet(on: channel) { hello in
                guard hello.node == peer else { throw LinkFailure("another node answers") }
                link.observer?.linkOpened(to: hello)
            } then: { bytes, _ in
                link.observer?.linkReceived(try PeerReply(protobuf: bytes))
            }
        }.connect(host: "127.0.0.1", port: Int(address) ?? 0)
        connection.cascade(to: link.channel)
        connection.flatMap { $0.closeFuture }.whenComplete { _ in
            link.observer?.linkClosed(LinkFailure("there is no connection to \(address)"))
        }
        return link
    }

    func stop() {
        let ended = state.withLock { exchange(&$0, with: State()) }
        for channel in ended.channels { channel.close(promise: nil) }
    }

    /// Exchanges the hellos, and then passes messages on for as long as the node admits the other one.
    private func greet(
        on channel: any Channel, opened: @escaping @Sendable (Hello) throws -> Void,
        then receive: @escaping @Sendable ([UInt8], Hello) throws -> Void
    ) -> EventLoopFuture<Void> {
        channel.eventLoop.makeCompletedFuture {
            guard let receiver else { throw LinkFailure("the node does not run") }
            keep(channel)
            var known: Hello?
            let frames = Frames { bytes in
                let peer = try known ?? Hello(protobuf: bytes)
                guard receiver.admit(peer) == .accepted else { throw LinkFailure("node \(peer.node) is refused") }
                if exchange(&known, with: peer) == nil { try opened(peer) } else { try receive(bytes, peer) }
            }
            try channel.pipeline.syncOperations.addHandler(frames)
            channel.send(frame: receiver.hello.protobuf)
        }
    }

    private func keep(_ channel: any Channel) {
        state.withLock { $0.channels.append(channel) }
        channel.closeFuture.whenComplete { _ in self.state.withLock { $0.channels.removeAll { $0 === channel } } }
    }
}

private final class Link: PeerLink {
    let channel: EventLoopPromise<any Channel>
    private let current: Mutex<(any PeerLinkObserver)?>
    var observer: (any PeerLinkObserver)? { current.withLock { $0 } }

    init(_ observer: any PeerLinkObserver, on loop: any EventLoop) {
        channel = loop.makePromise()
        current = Mutex(observer)
    }

    func send(_ request: PeerRequest) { channel.futureResult.whenSuccess { $0.send(frame: request.protobuf) } }

    func close() {
        current.withLock { $0 = nil }
        channel.futureResult.whenSuccess { $0.close(promise: nil) }
    }
}

private final class Reply: ReplyPath {
    private let channel: any Channel

    init(_ channel: any Channel) { self.channel = channel }

    func send(_ reply: PeerReply) { channel.send(frame: reply.protobuf) }
}
