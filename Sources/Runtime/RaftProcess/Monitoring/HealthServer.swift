internal import NIOCore
internal import NIOPosix
internal import Raft
internal import RaftPlatform
internal import RaftTransport

/// Answers `raft health` on this machine, at a Unix socket. Whoever may write to the socket may ask; no certificate is
/// needed.
///
/// Each connection gets two lines and is closed: `ready`, or `not ready: ` and the reason; then the same for `serving`. A
/// stop of writes is a further line between them. It runs on the node's event loop, so an answer also shows that this loop is
/// not stuck.
final class HealthServer: Sendable {
    typealias Check = @Sendable (_ done: @escaping @Sendable (Readiness) -> Void) -> Void

    private let path: String
    private let channel: any Channel
    private let check: HealthCheck

    private init(_ path: String, _ channel: any Channel, _ check: HealthCheck) {
        self.path = WorkingDirectory().resolve(path)
        self.channel = channel
        self.check = check
    }

    /// Listens at `path`, and answers that the node is starting until ``open(_:)`` is called. A socket that an earlier
    /// process has left is replaced.
    static func start(at path: String, on eventLoop: any EventLoop) async throws(RaftError) -> HealthServer {
        // A second start by mistake would otherwise remove the socket of the node that runs.
        if let other = try? await ClientBootstrap(group: eventLoop).connect(unixDomainSocketPath: path).get() {
            try? await other.close().get()
            throw RaftError(
                .transport, "another process answers health checks at \(path); stop it first, or choose another path")
        }
        let check = HealthCheck()
        let bootstrap = ServerBootstrap(group: eventLoop).serverChannelInitializer { channel in
            channel.eventLoop.makeCompletedFuture { channel.closeOnExec() }
        }.childChannelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                channel.closeOnExec()
                try channel.pipeline.syncOperations.addHandler(HealthHandler(check))
            }
        }
        do {
            let channel = try await bootstrap.bind(unixDomainSocketPath: path, cleanupExistingSocketFile: true).get()
            return HealthServer(path, channel, check)
        } catch {
            throw RaftError(
                .transport,
                "cannot answer health checks at \(path): \(error); it must be a socket of up to 107 bytes in an existing directory"
            )
        }
    }

    /// Starts to use `check`.
    func open(_ check: @escaping Check) { self.check.set(check) }

    /// Must be called before the event loop ends.
    func stop() async {
        try? await channel.close().get()
        check.set(nil)
        unlink(path)
    }
}

private final class HealthHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let check: HealthCheck
    init(_ check: HealthCheck) { self.check = check }

    func channelActive(context: ChannelHandlerContext) {
        let channel = context.channel
        let answer = { @Sendable (readiness: Readiness) in
            let ready = readiness.ready.map { "not ready: \($0)" } ?? "ready"
            let serving = readiness.serving.map { "not serving: \($0)" } ?? "serving"
            let lines: [String] = [ready, readiness.writeStop, serving].compactMap(\.self)
            let text = lines.map { $0.split(whereSeparator: \.isNewline).joined(separator: " ") + "\n" }.joined()
            channel.writeAndFlush(ByteBuffer(string: text)).whenComplete { _ in channel.close(promise: nil) }
        }
        check.ask(answer)
    }
}
