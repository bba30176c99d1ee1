package import NIOCore
internal import NIOPosix
package import RaftClient

extension KeyValueClient {
    /// Creates a client with the context's certificate for `role`.
    package convenience init(
        _ context: ClusterContext, _ role: Role, timeout: Duration, usesSessions: Bool = false,
        spreadsReads: Bool = false,
        forwardsWrites: Bool = false, on group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    ) throws(Failure) {
        var options = RaftClientOptions()
        (options.usesSessions, options.spreadsReads, options.forwardsWrites) = (
            usesSessions, spreadsReads, forwardsWrites
        )
        self.init(try ClientOptions.client(context, role, timeout: timeout, options, on: group).router)
    }
}
