package import NIOCore
package import Raft

/// Asks the initial members, before a bootstrap, whether the cluster lives on after a restore or a recovery.
///
/// The question is a hello that names no node. Every release refuses that, so no member records an incarnation for it.
package enum RecoveredMembers {
    private static let timeout = Duration.seconds(2)

    /// - Throws: if a member says so. Silence cannot count, because the members of a new cluster start one by one.
    package static func refuseBootstrap(
        of members: ClusterConfiguration, routes: PeerRoutes, on eventLoop: any EventLoop, limits: TransportLimits
    ) async throws(RaftError) {
        let found = await withTaskGroup(of: NodeID?.self) { group in
            for member in members.members where member.id != routes.main.principal.node {
                group.addTask { await isRecovered(member, routes, eventLoop, limits) ? member.id : nil }
            }
            var found: NodeID?
            for await id in group { found = found ?? id }
            return found
        }
        guard let found else { return }
        throw RaftError(
            .invalidConfiguration,
            "node \(found) runs cluster \(routes.main.principal.cluster) after a restore or a recovery, and this node's empty directory would begin a second one. Start it with members: .join and add it, or restore the same backup for it"
        )
    }

    private static func isRecovered(
        _ member: ClusterConfiguration.Member, _ routes: PeerRoutes, _ eventLoop: any EventLoop,
        _ limits: TransportLimits
    ) async -> Bool {
        let connection: RPCConnection? = await withCheckedContinuation { waiting in
            let dial = routes.dial(to: member.address, purpose: .peer, on: eventLoop, limits: limits) {
                waiting.resume(returning: try? $0.get())
            }
            dial.begin(timeout: timeout) { $0.node == member.id ? nil : "it is not node \(member.id)" }
        }
        guard let connection else { return false }
        let answer = await withCheckedContinuation { caller in
            connection.call(PeerMethods.hello, PeerCodec.recoveryQuestion, timeout: timeout) {
                caller.resume(returning: $0)
            }
        }
        await connection.close()
        return HelloRefusal(decoding: answer.failure?.details ?? []) == .recovered
    }
}
