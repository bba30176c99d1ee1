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
        let group = group ?? MultiThreadedEventLoopGroup.singleton
        let members = MemberWatch(endpoints: endpoints, on: group.any())
        let connector = TLSConnector(tls: tls, group: group, generations: generations, members: members)
        return {
            let router = CallRouter(
                endpoints: endpoints, connector: connector, options: options, clock: SystemClock(),
                random: { .random(in: 0..<1) }, tls: tls, generations: generations, members: members)
            members.adopt(router)
            return router
        }
    }

    /// Dials in the background the endpoints, and the members if those have failed.
    func connectUnlessConnected() {
        guard !survey(.client).nodes.contains(where: { $0.state == .open }) else { return }
        let now = clock.now
        for endpoint in directory.withLock({ $0.dialsForUnservedCall(now: now) }) {
            pool.prepare(endpoint, purpose: .client)
        }
    }

    /// Whether a call need not wait for a silent node.
    package var hasOtherNodes: Bool { endpoints.count > 1 || members?.knowsSeveral == true }
}
