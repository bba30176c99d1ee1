package import NIOCore
internal import NIOPosix
internal import Raft

/// Connections to servers that are no members of a cluster of ours, and speak a protocol of their own.
package enum ExternalConnection {
    /// Opens a TCP connection, and completes the TLS handshake if there is one.
    ///
    /// - Parameters:
    ///   - endpoint: `host:port`.
    ///   - tls: nil for a connection without encryption.
    ///   - timeout: the timeout of each step: looking up the name, connecting, and the handshake.
    ///   - initializer: adds the handlers of the protocol. Called on the event loop, before anything is received.
    /// - Throws: an ``RPCStatus`` whose `wasSent` is false.
    package static func open(
        to endpoint: String, tls: ExternalTLSContext?, on eventLoop: any EventLoop, timeout: Duration,
        initializer: @escaping @Sendable (any Channel) throws -> Void
    ) async throws(RPCStatus) -> any Channel {
        let target: Endpoint
        do throws(RaftError) { target = try Endpoint(endpoint) } catch {
            throw RPCStatus(.invalidArgument, error.message, wasSent: false)
        }
        do {
            return try await addresses(of: target, on: eventLoop, timeout).flatMap { addresses in
                ClientBootstrap(group: eventLoop)
                    .connectTimeout(timeout.timeAmount)
                    .channelOption(ConnectionSetup.noDelay, value: 1)
                    .channelOption(.recvAllocator, value: ConnectionSetup.receiveBuffers)
                    .channelInitializer { channel in
                        channel.eventLoop.makeCompletedFuture { if tls == nil { try initializer(channel) } }
                    }
                    .connect(toAnyOf: addresses, of: target, on: eventLoop)
                    .flatMap { channel in
                        guard let tls else { return eventLoop.makeSucceededFuture(channel) }
                        let ready = encrypt(channel, tls, to: target, timeout).flatMapThrowing {
                            try initializer(channel)
                        }
                        ready.whenFailure { _ in channel.close(promise: nil) }
                        return ready.map { channel }
                    }
            }.get()
        } catch {
            let reason =
                switch error {
                case let error as TLSFailure: error.reason
                case let error as NameResolver.LookupFailure: "the host name cannot be resolved: \(error.reason)"
                case let error as RaftError: error.message
                default: Dial.explain(error)
                }
            throw RPCStatus(.unavailable, "\(endpoint): \(reason)", wasSent: false)
        }
    }

    /// Completes the TLS handshake. The client speaks first, so nothing was missed since the channel connected.
    private static func encrypt(
        _ channel: any Channel, _ tls: ExternalTLSContext, to target: Endpoint, _ timeout: Duration
    ) -> EventLoopFuture<Void> {
        let handshake = channel.eventLoop.makePromise(of: Void.self)
        do {
            guard let session = ExternalTLSSession(tls, to: target) else {
                throw TLSFailure(reason: "\"\(target.host)\" cannot be compared with the name in a certificate")
            }
            let handler = TLSHandler(session, deadline: timeout.timeAmount)
            handler.handshake = handshake
            try channel.pipeline.syncOperations.addHandler(handler)
        } catch {
            handshake.fail(error)
        }
        return handshake.futureResult
    }

    private static func addresses(
        of target: Endpoint, on eventLoop: any EventLoop, _ timeout: Duration
    ) -> EventLoopFuture<[SocketAddress]> {
        if let address = target.address { return eventLoop.makeSucceededFuture([address]) }
        let promise = eventLoop.makePromise(of: [SocketAddress].self)
        // Only the first result counts.
        let inquiry = NameResolver.shared.look(up: target) { answer in promise.completeWith(answer.mapError { $0 }) }
        let deadline = eventLoop.scheduleTask(in: timeout.timeAmount) {
            NameResolver.shared.cancel(inquiry)
            promise.fail(NameResolver.LookupFailure(reason: "no answer within \(timeout)"))
        }
        promise.futureResult.whenComplete { _ in deadline.cancel() }
        return promise.futureResult
    }
}
