internal import Raft
internal import RaftStorage

/// Carries work from other threads to the replicas of a host. All that arrives while the host's loop is busy takes one job there.
///
/// While many replicas wait for a sync, the work waits for its end. Their next rounds then begin together, and share their
/// packets and syncs.
final class Arrivals: Activated, SyncObserver {
    private struct State {
        var waiting: [(unit: any Activated, replica: ReplicaLoop)] = []
        var isPosted = false
        var isHeld = false
        var hasTimer = false
    }

    /// A sync of fewer writes holds nothing back.
    static let leastWriteCount = 4
    /// A slow disk must not hold up reads.
    static let longestHold = Duration.milliseconds(2)

    private let loop: any Loop
    private let state = Locked(State())

    init(on loop: any Loop) { self.loop = loop }

    func post(_ unit: any Activated, to replica: ReplicaLoop) {
        let wakes = state.withLock { state in
            state.waiting.append((unit, replica))
            return !state.isHeld && !exchange(&state.isPosted, with: true)
        }
        if wakes { loop.post(self) }
    }

    func activate() {
        let arrived = state.withLock { state in
            state.isPosted = false
            return exchange(&state.waiting, with: [])
        }
        for (unit, replica) in arrived { replica.add(unit) }
    }

    func syncBegins(writeCount: Int) {
        guard writeCount >= Self.leastWriteCount else { return }
        let hadTimer = state.withLock { state in
            state.isHeld = true
            return exchange(&state.hasTimer, with: true)
        }
        guard !hadTimer else { return }
        loop.after(
            Self.longestHold,
            AwaitedBlock { [self] in
                state.withLock { $0.hasTimer = false }
                syncEnded()
            } ifEnded: { [self] in
                loopEnded()
            })
    }

    func syncEnded() { if state.withLock({ exchange(&$0.isHeld, with: false) }) { activate() } }

    func loopEnded() {
        let last = state.withLock { exchange(&$0, with: State()) }
        for (unit, _) in last.waiting { unit.loopEnded() }
    }

    /// Drops the work that waits, which refers to this object.
    func abandon() { _ = state.withLock { exchange(&$0, with: State()) } }
}
