/// Decides which leases to keep alive here, so that none ends before its original at etcd.
///
/// A lease that nobody keeps alive at etcd is not kept alive here either. Times are those of one clock.
struct LeaseMirror {
    private struct Lease {
        let time: Duration
        /// A moment before the lease was last granted or kept alive here.
        var renewed: Duration
        /// When to look at the original again.
        var nextCheck: Duration
    }
    private var leases: [UInt64: Lease] = [:]

    /// Etcd rounds the time that is left down to seconds.
    private static let rounding = Duration.seconds(1)

    func contains(_ lease: UInt64) -> Bool { leases[lease] != nil }

    /// Adds a lease that was granted here.
    ///
    /// - Parameter renewed: a moment before it was granted; nil if that is not known.
    mutating func add(_ id: UInt64, time: Duration, renewed: Duration?, now: Duration) {
        leases[id] = Lease(
            time: time, renewed: renewed ?? now - time, nextCheck: renewed.map { $0 + time / 3 } ?? now)
    }

    /// Returns the leases whose originals must be looked at now.
    mutating func due(now: Duration) -> [UInt64] {
        let due = leases.filter { $0.value.nextCheck <= now }
        for (id, lease) in due { leases[id]?.nextCheck = now + lease.time / 3 }
        return due.keys.sorted()
    }

    /// Notes how much time the original has left; nil if it has ended.
    ///
    /// - Parameter now: the time before etcd was asked.
    /// - Returns: whether the lease must be kept alive here.
    mutating func note(_ id: UInt64, left: Duration?, now: Duration) -> Bool {
        guard let lease = leases[id] else { return false }
        // The removal of its keys comes with the other changes.
        guard let left else {
            leases[id] = nil
            return false
        }
        return now + left + Self.rounding > lease.renewed + lease.time
    }

    mutating func renewed(_ id: UInt64, at time: Duration) { leases[id]?.renewed = time }
    mutating func remove(_ id: UInt64) { leases[id] = nil }
    /// Forgets all leases but these.
    mutating func keep(_ ids: Set<UInt64>) { leases = leases.filter { ids.contains($0.key) } }
}
