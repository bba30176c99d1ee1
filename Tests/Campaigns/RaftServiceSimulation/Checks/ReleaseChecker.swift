/// Watches the messages and effects of the ``Kiosk``s while builds differ.
final class ReleaseChecker {
    /// The attempts of each effect.
    private(set) var attemptCounts: [Int: Int] = [:]
    private var lastNumber = 0
    /// Every build can read the messages below it, as if snapshots had replaced their entries.
    private var firstOfRelease = 0
    private unowned let world: ServiceWorld

    init(_ world: ServiceWorld) { self.world = world }

    func beginRelease() { firstOfRelease = lastNumber + 1 }

    func drawNumber() -> Int {
        lastNumber += 1
        return lastNumber
    }

    func noteAttempt(of number: Int) { attemptCounts[number, default: 0] += 1 }

    /// Throws if the build whose code is running lacks the feature.
    func decode(_ number: Int, using feature: Kiosk.Feature) throws(RaftError) {
        guard number >= firstOfRelease, world.currentHost?.features.contains(feature) == false else { return }
        throw RaftError(.stateMachine, "this build has no \(feature)")
    }

    /// Invariant R1: No message is logged that a running host cannot decode, whether `version` or `requiredVersion` was
    /// forgotten, or the message was reverted. Its call is refused as `unsupportedByMembers`, and one between actors waits.
    func noteApplied(_ number: Int, using feature: Kiosk.Feature) {
        guard number >= firstOfRelease else { return }
        if let host = world.hosts.first(where: { $0.process != nil && !$0.features.contains(feature) }) {
            world.fail("R1", "message \(number) is logged, and the build of host \(host.id) has no \(feature)")
        }
    }
}
