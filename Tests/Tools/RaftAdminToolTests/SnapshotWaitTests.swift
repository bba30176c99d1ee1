import Raft
import RaftRouting
import Testing

@testable import RaftAdminTool

private final class SteppedClock: ClientClock {
    private let time = Locked(Duration.zero)

    var now: Duration { time.withLock { $0 } }
    func pause(_ duration: Duration) async throws { time.withLock { $0 += duration } }
    func waitOut(_ duration: Duration) async throws { try await pause(duration) }
}

@Suite("Waiting for a snapshot")
struct SnapshotWaitTests {
    private let clock = SteppedClock()

    @Test("The wait lasts while the node makes progress, and for the timeout after that")
    func progress() async throws {
        try await clock.waitUntilUnchanged(for: .seconds(5)) { UInt64(min(clock.now.components.seconds, 60) / 4) }
        #expect(clock.now == .seconds(65))
    }

    @Test("A node that answers only sometimes makes no progress by that")
    func silence() async throws {
        try await clock.waitUntilUnchanged(for: .seconds(5)) { clock.now.components.seconds % 2 == 0 ? 7 : nil }
        #expect(clock.now == .seconds(5))
    }
}
