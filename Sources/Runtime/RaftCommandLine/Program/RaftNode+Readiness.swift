package import Raft

extension RaftNode {
    /// Waits for a leader, and returns the line for the log. The error says why there is none.
    package func describeLeader(within timeout: Duration) async throws(RaftError) -> String {
        do { return "node \(try await untilLeader(within: timeout).id) leads" } catch {
            throw RaftError(error.code, status.noLeaderReason ?? "this node knows no leader")
        }
    }
}
