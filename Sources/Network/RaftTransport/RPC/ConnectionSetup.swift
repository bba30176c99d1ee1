package import NIOCore
internal import RaftPlatform

/// The socket options of the channels at both ends.
enum ConnectionSetup {
    /// Few but large reads: each one is decrypted in one pass.
    static let receiveBuffers = AdaptiveRecvByteBufferAllocator(minimum: 2048, initial: 16_384, maximum: 262_144)

    /// Writes are already batched here, so the kernel must not wait for more.
    static let noDelay = ChannelOptions.Types.SocketOption(level: .tcp, name: .tcp_nodelay)

    /// Limits the unsent bytes in the kernel's buffer: a heartbeat cannot overtake bytes that the kernel already holds.
    static let unsentLimit = ChannelOptions.Types.SocketOption(
        level: .tcp, name: .init(rawValue: RAFT_TCP_NOTSENT_LOWAT))
    static let maximumUnsentBytes: SocketOptionValue = 262_144

    /// For protocols without pings: the kernel asks a silent side whether it still exists, after 15 seconds and then
    /// every 5 seconds, and closes the connection after the third question.
    static let keepalive: [(ChannelOptions.Types.SocketOption, SocketOptionValue)] = [
        (.init(level: .socket, name: .so_keepalive), 1),
        (.init(level: .tcp, name: .init(rawValue: RAFT_TCP_KEEPIDLE)), 15),
        (.init(level: .tcp, name: .init(rawValue: RAFT_TCP_KEEPINTVL)), 5),
        (.init(level: .tcp, name: .init(rawValue: RAFT_TCP_KEEPCNT)), 3),
    ]
}

extension Channel {
    /// Keeps the program's children from inheriting the socket, which would then outlive this process. SwiftNIO does not.
    ///
    /// Call it on the channel's event loop.
    package func closeOnExec() {
        _ = try? pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) {
            fcntl($0, F_SETFD, FD_CLOEXEC)
        }
    }
}

extension Duration {
    /// The duration as a NIO time amount, from zero to a hundred years: larger values would overflow NIO's arithmetic
    /// and trap.
    package var timeAmount: TimeAmount {
        // Computed by hand: `components` takes ten times as many instructions, and every call has a timeout.
        .nanoseconds(Int64(min(max(attoseconds / 1_000_000_000, 0), 100 * 365 * 86_400 * 1_000_000_000)))
    }
}
