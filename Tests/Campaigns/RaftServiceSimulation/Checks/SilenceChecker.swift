/// Invariant N2 (no silence): No call keeps failing for a minute unless `raft group list` shows trouble. This holds in
/// all episodes. If a program that is not deterministic makes the ledger wrong, it shows trouble too.
final class SilenceChecker {
    /// Much longer than a call needs after an election, or when several of its attempts are lost.
    private static let longestSilence = Duration.seconds(60)

    private unowned let world: ServiceWorld
    private var lastTrouble = Instant.zero

    init(_ world: ServiceWorld) { self.world = world }

    /// Call it about once a second.
    func look() {
        let now = world.scheduler.now
        guard let oldest = world.client.openRequests.first, now - oldest.since > .seconds(5) else { return }
        if Operator(world: world).seesTrouble { lastTrouble = now }
        guard now - max(oldest.since, lastTrouble) > Self.longestSilence else { return }
        world.fail("N2", "the status shows no trouble, but calls keep failing: \(oldest)")
    }
}
