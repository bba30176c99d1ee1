internal import CLMDB
internal import RaftPlatform

/// Verifies pages of one version of the index against their ``PageSeals``, before LMDB reads them.
///
/// Invariant: every page between the root and an answer is as the last commit has left it. So no row is missing, none has
/// returned, and LMDB follows no damaged pointer. Used by one thread at a time.
final class PageGuard {
    let state = UnsafeMutablePointer<raft_pages>.allocate(capacity: 1)
    let alarm: DamageAlarm
    private let crashes: FaultRegion

    /// - Parameter crashes: gets the blame for a crash within LMDB.
    init(_ alarm: DamageAlarm, crashes: FaultRegion) {
        state.initialize(to: raft_pages())
        self.alarm = alarm
        self.crashes = crashes
    }

    deinit { state.deallocate() }

    /// A guard for a read transaction that has just begun.
    func copy() -> PageGuard {
        let copy = PageGuard(alarm, crashes: crashes)
        copy.state.update(from: state, count: 1)
        return copy
    }

    /// Runs code that follows pointers in the index. A page may still change between its check and its use.
    @inline(__always)
    func following<Result>(_ body: () throws -> Result) rethrows -> Result {
        raft_fault_blame(crashes.handle)
        defer { raft_fault_blame(nil) }
        return try body()
    }

    /// Runs one of the checks of `CIndexPages`.
    @inline(__always)
    func require(_ check: (UnsafeMutablePointer<raft_pages>) -> Bool) throws {
        guard following({ check(state) }) else { throw damage() }
    }

    private func damage() -> DamagedState {
        // After a failed commit every check fails, and only the first knows why.
        alarm.damage ?? alarm.raise("page \(state.pointee.damaged_page) of the index is not as it was written")
    }
}
