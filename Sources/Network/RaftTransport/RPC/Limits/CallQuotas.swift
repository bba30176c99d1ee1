internal import Raft
internal import Synchronization

/// Limits the open calls of each caller over all of its connections. Otherwise a caller with a hundred connections
/// could have a hundred times as many.
final class CallQuotas: Sendable {
    fileprivate final class Counter: Sendable {
        let atWork = Atomic<Int>(0)
    }
    /// It counts its holders, because a weak reference would slow down each retain and release of every call.
    private struct Entry {
        let counter = Counter()
        var holderCount = 0
    }
    private let maximum: Int
    private let entries = Locked<[Principal: Entry]>([:])

    init(maximum: Int) { self.maximum = maximum }

    /// Returns the caller's quota. All of its connections share it, and it exists as long as any of them does.
    func share(of principal: Principal) -> CallQuota {
        entries.withLock { entries in
            var entry = entries[principal] ?? Entry()
            entry.holderCount += 1
            entries[principal] = entry
            return CallQuota(principal, entry.counter, maximum: maximum, of: self)
        }
    }

    /// The number of callers with connections.
    var count: Int { entries.withLock { $0.count } }

    fileprivate func forget(_ principal: Principal) {
        entries.withLock { entries in
            entries[principal]?.holderCount -= 1
            if entries[principal]?.holderCount == 0 { entries[principal] = nil }
        }
    }
}

/// The number of open calls and streams of one caller. Any thread may use it.
final class CallQuota: Sendable {
    let principal: Principal
    let maximum: Int
    private let owner: CallQuotas
    private let counter: CallQuotas.Counter

    fileprivate init(_ principal: Principal, _ counter: CallQuotas.Counter, maximum: Int, of owner: CallQuotas) {
        self.counter = counter
        self.principal = principal
        self.maximum = maximum
        self.owner = owner
    }

    deinit { owner.forget(principal) }

    /// Reserves slots for more calls. Each must be given back exactly once; a ``CallSlot`` does so automatically.
    ///
    /// - Returns: false when the caller has reached its limit.
    func take(_ count: Int = 1) -> Bool {
        guard counter.atWork.add(count, ordering: .relaxed).newValue <= maximum else {
            releaseSlot(count)
            return false
        }
        return true
    }

    func releaseSlot(_ count: Int = 1) { counter.atWork.subtract(count, ordering: .relaxed) }

    var refusal: RPCStatus {
        RPCStatus(
            .resourceExhausted,
            "\(maximum) calls are in progress for \(principal) over all its connections; wait for some to end")
    }
}

/// The quota slot of a stream. It is given back when the last reference is released, even if the caller or its
/// connection is gone.
package final class CallSlot: Sendable {
    private let share: CallQuota
    init(_ share: CallQuota) { self.share = share }
    deinit { share.releaseSlot() }
}
