import Foundation
import NIOPosix
import Raft
import RaftClient
import RaftTransport
import TestSupport
import Testing

@testable import ElectionExample

@Suite("The election example", .long, .processes, .serialized, .timeLimit(.minutes(20)))
struct ElectionTests {
    @Test("A leader that cannot reach the cluster stops when its lease may have ended, and no more than a third later")
    func silence() async throws {
        let patience = Duration.seconds(9)
        // The example uses the real clock. A busy machine may delay one attempt; a wrong deadline delays all of them.
        var times: [Duration] = []
        for _ in 1...3 {
            let time = try await leadershipTime(patience: patience)
            times.append(time)
            if time < patience * 1.25 { break }
        }
        let shortest = try #require(times.min())
        #expect(shortest >= patience && shortest < patience * 1.25, "\(times)")
    }

    /// Elects a leader, kills the cluster, and returns how long the leadership lasted.
    private func leadershipTime(patience: Duration) async throws -> Duration {
        let cluster = try await DevCluster(["--no-restart"])
        let certificates = cluster.data + "/certificates"
        let tls = try TLSContext(
            certificate: certificates + "/client.pem", key: certificates + "/client-key.pem",
            ca: certificates + "/ca.pem")
        let client = KeyValueClient(
            endpoints: try cluster.endpoints(), tls: tls, group: MultiThreadedEventLoopGroup.singleton)
        // The first connection can take long beside all other tests.
        _ = try await client.get("a", timeout: .seconds(120))
        let leadership = try await Election("a", at: client, patience: patience).campaign("ann")
        for node in 1...3 { kill(try #require(cluster.processID(of: node)), SIGKILL) }
        let ended = Locked<ContinuousClock.Instant?>(nil)
        await #expect(throws: Leadership.Lost.self) {
            try await leadership.hold { _ in
                defer { ended.withLock { $0 = .now } }
                try await Task.sleep(for: .seconds(60))
            }
        }
        let time = try #require(ended.withLock { $0 }) - leadership.since
        await client.close()
        return time
    }
}
