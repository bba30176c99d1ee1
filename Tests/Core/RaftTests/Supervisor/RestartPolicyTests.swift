import Testing

@testable import Raft

@Suite("The policy for restarting a stream")
struct RestartPolicyTests {
    private static let settings = Configuration(id: 1)

    /// Returns the pause after the last of many streams, each of which has stayed open for `duration`.
    private func pause(afterStreamsOf duration: Duration?) -> Duration {
        var policy = RestartPolicy(Self.settings)
        var random = RandomSource(seed: 1)
        var now = Instant.zero
        var pause = Duration.zero
        for _ in 0..<30 {
            if let duration {
                policy.streamOpened(now: now)
                now = now + duration
            }
            pause = policy.streamFailed(now: now, &random)
            now = now + pause
        }
        return pause
    }

    @Test(
        "The pause grows to the maximum if streams never open, or close soon",
        arguments: [nil, .zero, settings.maximumBackoff - .ms(1)])
    func grows(duration: Duration?) {
        let maximum = Self.settings.maximumBackoff
        #expect(((maximum / 2)...maximum).contains(pause(afterStreamsOf: duration)))
    }

    @Test("A stream that has stayed open for the maximum pause is restarted after the minimum")
    func resets() {
        #expect(pause(afterStreamsOf: Self.settings.maximumBackoff) <= Self.settings.minimumBackoff)
    }
}
