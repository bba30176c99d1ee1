internal import NIOCore
internal import NIOPosix
internal import Raft
internal import RaftPlatform

/// A bound and listening TCP socket. It is created without an event loop, so that a port in use is reported
/// immediately.
final class ListeningSocket: Sendable {
    private struct State {
        /// The channel that owns the descriptor once connections are accepted.
        var channel: EventLoopFuture<any Channel>?
        var isClosed = false
    }

    let port: Int
    private let descriptor: CInt
    private let state = Locked(State())

    init(_ endpoint: Endpoint) throws(RaftError) {
        let address: SocketAddress
        do {
            address = try SocketAddress.makeAddressResolvingHost(endpoint.host, port: endpoint.port)
        } catch {
            throw RaftError(
                .transport,
                "cannot listen at \(endpoint): the host name cannot be resolved; give an address of this machine")
        }
        func refuse(_ error: CInt) -> RaftError {
            let hint =
                switch error {
                case EADDRINUSE: "; another process listens there: stop it or choose another port"
                case EADDRNOTAVAIL: "; give an address of this machine, or 0.0.0.0 for all"
                case EACCES: "; ports below 1024 need a privilege: choose a higher one"
                default: ""
                }
            return RaftError(.transport, "cannot listen at \(endpoint): \(String(cString: strerror(error)))\(hint)")
        }
        let family = address.protocol == .inet6 ? AF_INET6 : AF_INET
        let descriptor = raft_socket(family)
        guard descriptor >= 0 else { throw refuse(errno) }
        var on: CInt = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, socklen_t(MemoryLayout<CInt>.size))
        let bound = address.withSockAddr { bind(descriptor, $0, socklen_t($1)) }
        guard bound == 0, listen(descriptor, 512) == 0 else {
            let error = errno
            _ = RaftPlatform.close(descriptor)
            throw refuse(error)
        }
        self.descriptor = descriptor
        port = Self.port(of: descriptor)
    }

    deinit { close() }

    /// Begins to accept connections. Returns nil if it has begun before, or if the socket is closed.
    func accept(with bootstrap: ServerBootstrap) -> EventLoopFuture<any Channel>? {
        state.withLock { state in
            guard state.channel == nil, !state.isClosed else { return nil }
            state.channel = bootstrap.withBoundSocket(descriptor)
            return state.channel
        }
    }

    /// Begins to close the socket. Further calls do nothing.
    func close() {
        let before = state.withLock { exchange(&$0, with: State(channel: $0.channel, isClosed: true)) }
        guard !before.isClosed else { return }
        guard let channel = before.channel else {
            Self.stopListening(descriptor)
            _ = RaftPlatform.close(descriptor)
            return
        }
        channel.whenSuccess { channel in
            // The channel may have closed the descriptor after an error, so only it can say whether that is still ours.
            _ = try? channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) {
                Self.stopListening($0)
            }
            channel.close(promise: nil)
        }
    }

    /// Returns once the port is free again after ``close()``.
    func waitUntilClosed() async {
        guard let channel = state.withLock({ $0.channel }) else { return }
        // The future's own `get()` makes ThreadSanitizer report a false race.
        await withCheckedContinuation { continuation in
            channel.flatMap { $0.closeFuture }.whenComplete { _ in continuation.resume() }
        }
    }

    /// Frees the port on Linux although a child process still has a copy of the descriptor, as it does after its fork.
    private static func stopListening(_ descriptor: CInt) { _ = shutdown(descriptor, CInt(SHUT_RDWR)) }

    private static func port(of descriptor: CInt) -> Int {
        var storage = sockaddr_storage()
        var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
        return withUnsafeMutablePointer(to: &storage) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { _ = getsockname(descriptor, $0, &length) }
            // Both address families store the port in bytes 2 and 3.
            let raw = UnsafeRawPointer(pointer)
            return Int(raw.load(fromByteOffset: 2, as: UInt8.self)) << 8
                | Int(raw.load(fromByteOffset: 3, as: UInt8.self))
        }
    }

    /// Returns a second descriptor for a connection, which stays open when the first is closed.
    static func duplicate(_ descriptor: CInt) -> CInt? {
        let copy = fcntl(descriptor, F_DUPFD_CLOEXEC, 0)
        return copy >= 0 ? copy : nil
    }
}
