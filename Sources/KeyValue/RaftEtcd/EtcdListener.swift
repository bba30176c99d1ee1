package import NIOCore
package import RaftTransport

extension RPCServer {
    /// Serves etcd's client interface to clients and administrators on this listener: gRPC over HTTP/2, and the JSON
    /// gateway over HTTP/2 and HTTP/1.1. Certificates, roles and limits are those of all connections.
    ///
    /// - Parameters:
    ///   - maximumTransactionCount: the maximum number of comparisons in a transaction, and of operations in each of its
    ///     lists.
    ///   - eventLoops: the event loops of the connections; nil for those of the server.
    ///   - largeWork: parses large requests, and prints large answers as JSON.
    package func serveEtcd(
        _ backend: any EtcdBackend, maximumTransactionCount: Int, on eventLoops: (any EventLoopGroup)? = nil,
        largeWork: LargeWork = LargeWork()
    ) {
        let services = EtcdServices(backend, maximumTransactionCount: maximumTransactionCount, largeWork: largeWork)
        serve(protocol: "h2", to: Callers.all, also: Callers.monitors, on: eventLoops) { connection, channel in
            try HTTP2Pipeline.add(to: channel, connection, services)
        }
        serve(protocol: "http/1.1", to: Callers.all, also: Callers.monitors, on: eventLoops) { connection, channel in
            try HTTP1Pipeline.add(to: channel, connection, services)
        }
    }

    /// Closes the connections of etcd's clients before their first call, so that they use the other members.
    ///
    /// An error in the answers would not be enough: clients do not repeat a write that has reached a server. A refused
    /// handshake would count against the client's address, from which members may connect, too.
    package func refuseEtcd() {
        for name in ["h2", "http/1.1"] {
            serve(protocol: name, to: Callers.all, also: Callers.monitors) { _, channel in channel.close(promise: nil) }
        }
    }
}

enum HTTP2Pipeline {
    static func add(to channel: any Channel, _ connection: AcceptedConnection, _ services: EtcdServices) throws {
        // This happens at every restart, and an error would be logged for each connection.
        if services.backend.sendsAway(connection.principal) { return channel.close(promise: nil) }
        try channel.pipeline.syncOperations.addHandler(HTTP2Connection(connection, services, on: channel.eventLoop))
    }
}

enum HTTP1Pipeline {
    static func add(to channel: any Channel, _ connection: AcceptedConnection, _ services: EtcdServices) throws {
        // Errors in the answers would not be enough: clients distribute their calls over all nodes that they reach.
        if services.backend.isRemoved { return channel.close(promise: nil) }
        let gateway = Gateway(services: services, eventLoop: channel.eventLoop)
        try connection.serve(HTTP1Gateway(gateway: gateway, connection: connection), on: channel)
    }
}
