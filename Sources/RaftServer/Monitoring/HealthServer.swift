internal import Glibc
internal import NIOCore
internal import NIOPosix
internal import Raft

/// Answers `raft health` on this machine, at a Unix socket. Whoever may write to the socket may ask; no certificate is
/// needed.
///
/// Each connection gets one line and is closed: `ready`, or `not ready: ` and the reason. It runs on the node's event loop,
/// so an answer also shows that this loop is not stuck.
final class HealthServer: Sendable {
    /// Checks whether the node is ready. The result is nil if it is, or else the reason.
    typealias Check = @Sendable (_ done: @escaping @Sendable (String?) -> Void) -> Void

    private let path: String
    private let channel: any Channel
    private let check: Locked<Check?>

    private init(_ path: String, _ channel: any Channel, _ check: Locked<Check?>) {
        self.path = path
        self.channel = channel
        self.check = check
    }

    /// Listens at `path`, and answers that the node is starting until ``open(_:)`` is called. A socket that an earlier
    /// process has left is replaced.
    static func start(at path: String, on eventLoop: any EventLoop) async throws(RaftError) -> HealthServer {
        let check = Locked<Check?>(nil)
        let bootstrap = ServerBootstrap(group: eventLoop).childChannelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandler(HealthHandler { check.withLock { $0 } })
            }
        }
        do {
            let channel = try await bootstrap.bind(unixDomainSocketPath: path, cleanupExistingSocketFile: true).get()
            return HealthServer(path, channel, check)
        } catch {
            throw RaftError(
                .transport,
                "cannot answer health checks at \(path): \(error); --health names a socket of up to 107 bytes in an existing directory"
            )
        }
    }

    /// Starts to use `check`.
    func open(_ check: @escaping Check) { self.check.withLock { $0 = check } }

    /// Must be called before the event loop ends.
    func stop() async {
        try? await channel.close().get()
        unlink(path)
    }
}

private final class HealthHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let check: () -> HealthServer.Check?
    init(_ check: @escaping () -> HealthServer.Check?) { self.check = check }

    func channelActive(context: ChannelHandlerContext) {
        let channel = context.channel
        let answer = { @Sendable (reason: String?) in
            let line = reason.map { "not ready: \($0)\n" } ?? "ready\n"
            channel.writeAndFlush(ByteBuffer(string: line)).whenComplete { _ in channel.close(promise: nil) }
        }
        guard let check = check() else { return answer("the node is starting") }
        check(answer)
    }
}
