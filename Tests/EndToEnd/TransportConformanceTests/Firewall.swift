import NIOCore
import NIOPosix
import Raft

/// Relays connections to ports of this test, and can forget those that are open.
final class Firewall: Sendable {
    /// Passes one direction on. After the connection is forgotten, not even its end gets through.
    private final class Pass: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer
        let isForgotten = Locked(false)
        private let other: any Channel

        init(to other: any Channel) { self.other = other }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            if !isForgotten.withLock({ $0 }) { other.writeAndFlush(unwrapInboundIn(data), promise: nil) }
        }

        func channelInactive(context: ChannelHandlerContext) {
            if !isForgotten.withLock({ $0 }) { other.close(promise: nil) }
        }
    }

    private let channels = Locked<[any Channel]>([])
    private let passes = Locked<[Pass]>([])

    /// Returns a port that leads to `port`.
    func relay(to port: Int) async throws -> Int {
        let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { near in
                ClientBootstrap(group: near.eventLoop).channelInitializer { self.pass(from: $0, to: near) }
                    .connect(host: "127.0.0.1", port: port).flatMap { self.pass(from: near, to: $0) }
            }.bind(host: "127.0.0.1", port: 0).get()
        channels.withLock { $0.append(listener) }
        return listener.localAddress?.port ?? 0
    }

    private func pass(from source: any Channel, to target: any Channel) -> EventLoopFuture<Void> {
        let pass = Pass(to: target)
        passes.withLock { $0.append(pass) }
        channels.withLock { $0.append(source) }
        return source.pipeline.addHandler(pass)
    }

    func forget() {
        for pass in passes.withLock({ $0 }) { pass.isForgotten.withLock { $0 = true } }
    }

    func close() {
        for channel in channels.withLock({ $0 }) { channel.close(promise: nil) }
    }
}
