internal import DequeModule
internal import NIOCore
internal import Raft
internal import Synchronization

/// Counts the bytes that connections hold for one purpose, and decides which of them may take more.
///
/// Work asks before it allocates, and is counted afterwards with its real size. So each limit can be exceeded by the
/// last message that was admitted, and a message larger than the limit still gets through.
///
/// Waiting work resumes one turn at a time. The identity that holds least goes first, and within it the connection that
/// holds least. One identity gets at most three quarters of the pool, so that others find room without waiting.
final class MemoryPool: Sendable {
    /// The connections of one identity.
    final class Identity: @unchecked Sendable {
        // @unchecked: used only while the pool is locked.
        var byteCount = 0
        var shareCount = 0
    }

    private struct State {
        var identities: [Principal: Identity] = [:]
        /// The shares with waiting work, the longest wait first.
        var waiting: [MemoryShare] = []
        var isTurnTaken = false
        var isResuming = false
    }

    /// More than the largest answer to a read, which may exceed the limit.
    private static let overrunBytes = 64 << 20

    let maximumBytes: Int
    let maximumIdentityBytes: Int
    let maximumConnectionBytes: Int
    // Both change only while the pool is locked. Small calls read them without the lock.
    private let total = Atomic<Int>(0)
    private let isTight = Atomic<Bool>(false)
    private let state = Locked(State())

    init(maximumBytes: Int, maximumConnectionBytes: Int) {
        self.maximumBytes = max(1, maximumBytes)
        maximumIdentityBytes = self.maximumBytes - self.maximumBytes / 4
        self.maximumConnectionBytes = max(1, min(maximumConnectionBytes, maximumBytes / 2))
    }

    var byteCount: Int { total.load(ordering: .relaxed) }

    /// Whether so much is in use that work may have to wait for other connections.
    var isScarce: Bool { byteCount >= maximumIdentityBytes }

    /// Whether a share is far above the limits. Only work that did not ask before can get there.
    func isOverrun(by share: MemoryShare) -> Bool {
        share.byteCount >= maximumConnectionBytes && byteCount - maximumBytes >= Self.overrunBytes
    }

    func makeShare(for principal: Principal) -> MemoryShare {
        let identity = state.withLock { state in
            let identity = state.identities[principal] ?? Identity()
            identity.shareCount += 1
            state.identities[principal] = identity
            return identity
        }
        return MemoryShare(self, principal, identity)
    }

    func hasRoom(for share: MemoryShare) -> Bool {
        guard share.byteCount < maximumConnectionBytes else { return false }
        guard isTight.load(ordering: .relaxed) else { return true }
        return state.withLock { !$0.isTurnTaken && isBelowLimits(share) }
    }

    private func isBelowLimits(_ share: MemoryShare) -> Bool {
        byteCount < maximumBytes && share.identity.byteCount < maximumIdentityBytes
            && share.byteCount < maximumConnectionBytes
    }

    func change(_ share: MemoryShare, by difference: Int) {
        let hasWaiting = state.withLock { state in
            guard !share.isClosed else { return false }
            add(difference, to: share, state)
            return !state.waiting.isEmpty
        }
        if hasWaiting, difference < 0 { resumeWaiting() }
    }

    private func add(_ difference: Int, to share: MemoryShare, _ state: State) {
        share.held.add(difference, ordering: .relaxed)
        share.identity.byteCount += difference
        total.add(difference, ordering: .relaxed)
        isTight.store(isScarce || state.isTurnTaken, ordering: .relaxed)
    }

    /// Releases all bytes of a share, and returns its waiting work.
    func close(_ share: MemoryShare) -> Deque<MemoryShare.Waiter> {
        let waiters = state.withLock { state -> Deque<MemoryShare.Waiter> in
            guard !share.isClosed else { return [] }
            share.isClosed = true
            add(-share.byteCount, to: share, state)
            // A closed share looks full, so that nothing more is built for it.
            share.held.store(.max, ordering: .relaxed)
            share.identity.shareCount -= 1
            if share.identity.shareCount == 0 { state.identities[share.principal] = nil }
            if !share.waiters.isEmpty { state.waiting.removeAll { $0 === share } }
            defer { share.waiters = [] }
            return share.waiters
        }
        resumeWaiting()
        return waiters
    }

    // MARK: Waiting

    /// - Returns: false if the share is closed.
    func add(_ waiter: MemoryShare.Waiter, to share: MemoryShare) -> Bool {
        let isAdded = state.withLock { state in
            guard !share.isClosed else { return false }
            if share.waiters.isEmpty { state.waiting.append(share) }
            share.waiters.append(waiter)
            return true
        }
        if isAdded { resumeWaiting() }
        return isAdded
    }

    /// Returns the waiting work that `take` removes from a share.
    func removeWaiters(
        of share: MemoryShare, _ take: (inout Deque<MemoryShare.Waiter>) -> [MemoryShare.Waiter]
    ) -> [MemoryShare.Waiter] {
        state.withLock { state in
            guard !share.waiters.isEmpty else { return [] }
            let taken = take(&share.waiters)
            if share.waiters.isEmpty { state.waiting.removeAll { $0 === share } }
            return taken
        }
    }

    func endTurn() {
        state.withLock { state in
            state.isTurnTaken = false
            isTight.store(isScarce, ordering: .relaxed)
        }
        resumeWaiting()
    }

    /// Work may end its turn before it returns. One caller at a time therefore resumes it in a loop, without recursion.
    private func resumeWaiting() {
        let isFirst = state.withLock { state in
            defer { state.isResuming = true }
            return !state.isResuming
        }
        guard isFirst else { return }
        while let waiter = state.withLock({ takeNext(&$0) }) { waiter.resume(.success(MemoryTurn(self))) }
    }

    private func takeNext(_ state: inout State) -> MemoryShare.Waiter? {
        var best: (place: Int, bytes: (Int, Int))?
        if !state.isTurnTaken, byteCount < maximumBytes {
            for (place, share) in state.waiting.enumerated() where isBelowLimits(share) {
                let bytes = (share.identity.byteCount, share.byteCount)
                if best.map({ bytes < $0.bytes }) ?? true { best = (place, bytes) }
            }
        }
        guard let best else {
            state.isResuming = false
            return nil
        }
        let share = state.waiting.remove(at: best.place)
        let waiter = share.waiters.removeFirst()
        if !share.waiters.isEmpty { state.waiting.append(share) }
        state.isTurnTaken = true
        isTight.store(true, ordering: .relaxed)
        return waiter
    }
}
