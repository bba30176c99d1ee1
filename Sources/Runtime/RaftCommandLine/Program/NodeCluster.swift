internal import Raft
package import RaftProtocol
internal import RaftRouting

/// The nodes of a `dev` command that form one Raft group: those of `raft dev`, or of a `NodeProgram`.
///
/// Its state has the status of node 1, 2, …, or nil for each node that does not answer.
package protocol NodeCluster: ProgramCluster where State == [MemberStatus?] {}

extension NodeCluster {
    package static var noun: String { "node" }

    package func untilReady(node: Int?) async throws -> [MemberStatus?] {
        try await withAdministrator { client in
            while true {
                let statuses = await statuses(client, timeout: .seconds(1))
                // Wait for every node: otherwise a node that cannot start would go unnoticed.
                let awaited = node.map { [statuses[$0 - 1]] } ?? statuses
                let serve = awaited.allSatisfy { $0 != nil && $0?.unavailableReason == nil }
                if serve, leader(in: statuses) != nil { return statuses }
                try await Task.sleep(for: .milliseconds(50))
            }
        }
    }

    package func currentLeader() async -> Int? {
        try? await withAdministrator { leader(in: await statuses($0, timeout: .milliseconds(500))) }
    }

    package func leader(in statuses: [MemberStatus?]) -> Int? {
        // A follower may name a leader that has ended. But an added member is not asked, so only followers tell of it.
        let claims = statuses.compactMap { $0 }.filter { status in
            guard let leader = status.leader?.id else { return false }
            return leader == status.id || leader.rawValue > layout.addresses.count
        }
        let newest = claims.max { $0.term < $1.term }
        return newest?.leader.map { Int(clamping: $0.id.rawValue) }
    }

    private func statuses(_ client: AdminClient, timeout: Duration) async -> [MemberStatus?] {
        var statuses: [MemberStatus?] = []
        for address in layout.addresses {
            statuses.append(try? await client.status(of: address, timeout: timeout))
        }
        return statuses
    }
}
