internal import NIOPosix
internal import Raft
package import RaftTransport

package import protocol NIOCore.EventLoopGroup

extension CallRouter {
    /// Returns what makes the routers of one client that learns the members. Each has its own connections, and all share what
    /// they learn of members and generations.
    ///
    /// A command-line tool does not use this: it must talk to the nodes that its operator has named.
    package static func learning(
        endpoints: [String], tls: TLSContext, group: (any EventLoopGroup)? = nil, options: RaftClientOptions
    ) -> @Sendable () -> CallRouter {
        let generations = ClientGenerations(endpoints: endpoints, timeout: options.bounded.timeout)
        let members = MemberWatch(endpoints: endpoints)
        let connector = TLSConnector(
            tls: tls, group: group ?? MultiThreadedEventLoopGroup.singleton, generations: generations, members: members)
        return {
            CallRouter(
                endpoints: endpoints, connector: connector, options: options, clock: SystemClock(),
                random: { .random(in: 0..<1) }, tls: tls, generations: generations, members: members)
        }
    }

    /// Whether a call need not wait for a silent node.
    package var hasOtherNodes: Bool { endpoints.count > 1 || members?.knowsSeveral == true }
}
