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
    /// Its time passes only when somebody sleeps.
    private struct SkippingClock: Clock {
        private let instant = Locked(ContinuousClock.now)
        let minimumResolution = Duration.zero

        var now: ContinuousClock.Instant { instant.withLock { $0 } }

        func sleep(until deadline: ContinuousClock.Instant, tolerance: Duration?) {
            instant.withLock { $0 = max($0, deadline) }
        }
    }

    private let patience = Duration.seconds(9)

    @Test(
        "A leader stops exactly when its lease may have ended, however long its calls take to fail",
        arguments: [0, 2], [Duration.zero, .seconds(1), .seconds(60)])
    func deadline(renewalCount: Int, timeToFail: Duration) async {
        let clock = SkippingClock()
        var lastRenewal = clock.now
        var callCount = 0
        await #expect(throws: Leadership.Lost.self) {
            try await Leadership.renew(since: clock.now, patience: patience, clock: clock) {
                timeout throws(RaftClientError) in
                callCount += 1
                let succeeds = callCount <= renewalCount
                if succeeds { lastRenewal = clock.now }
                clock.sleep(until: clock.now + (succeeds ? .seconds(1) : min(timeout, timeToFail)), tolerance: nil)
                guard succeeds else { throw RaftClientError(.unavailable, "no node answers") }
                return true
            }
        }
        #expect(callCount > renewalCount)
        #expect(clock.now - lastRenewal == patience)
    }

    @Test("A leader that cannot reach the cluster stops its work, but not before its lease may have ended")
    func silence() async throws {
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
        #expect(time >= patience)
    }
}
