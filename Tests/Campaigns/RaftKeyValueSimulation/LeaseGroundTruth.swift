internal import Raft

/// Records when leases were granted, kept alive and ended, to check that none ends too early (I29).
///
/// All times are true time. The clocks of nodes drift by no more than their configured maximum. A lease must therefore
/// last for its whole lifetime from the moment of the call that granted it or kept it alive.
struct LeaseGroundTruth {
    private struct Course {
        var milliseconds: UInt64
        /// The term in which it was granted.
        var term: Term
        /// The time of the last successful call for the lease, in nanoseconds.
        var keptAt: Int64?
        /// Whether its owner has tried to revoke it.
        var mayBeRevoked = false
        /// The time when its end was first durable on any node.
        var endedAt: Int64?
    }
    private var courses: [UInt64: Course] = [:]
    /// A tolerance in nanoseconds: clocks count nanoseconds, but lease times are in microseconds.
    private static let rounding: Int64 = 10_000

    mutating func granted(_ id: UInt64, milliseconds: UInt64, in term: Term) {
        courses[id] = Course(milliseconds: milliseconds, term: term)
    }
    func term(_ id: UInt64) -> Term? { courses[id]?.term }

    /// Records that the owner is about to revoke a lease.
    mutating func revokes(_ id: UInt64) { courses[id]?.mayBeRevoked = true }
    func wasRevoked(_ id: UInt64) -> Bool { courses[id]?.mayBeRevoked ?? false }

    private func lifetime(_ course: Course) -> Int64? {
        course.keptAt.map { $0 + Int64(course.milliseconds) * 1_000_000 - Self.rounding }
    }

    private func complaint(_ id: UInt64) -> String? {
        guard let course = courses[id], !course.mayBeRevoked, let ended = course.endedAt,
            let lifetime = lifetime(course),
            ended < lifetime
        else { return nil }
        return
            "lease \(id) of \(course.milliseconds) ms, which was granted or kept alive by a call at \(Self.text(course.keptAt!)), ended at \(Self.text(ended)), \(Self.text(lifetime - ended)) too early"
    }

    /// Records that the end of a lease is committed. Returns an error message if it was too early.
    mutating func ended(_ id: UInt64, at revision: UInt64, appendedAt: Int64) -> String? {
        courses[id]?.endedAt = appendedAt
        return complaint(id)
    }

    /// Records a successful grant or keep-alive that was called at this time. Returns an error message if the lease has
    /// ended too early.
    mutating func kept(_ id: UInt64, calledAt time: Int64) -> String? {
        guard let course = courses[id] else { return "lease \(id) was kept alive, but never granted" }
        courses[id]!.keptAt = max(course.keptAt ?? .min, time)
        return complaint(id)
    }

    /// Checks a keep-alive that failed because the lease does not exist or is about to end. Returns an error message if
    /// that is too early.
    func denied(_ id: UInt64, at time: Int64) -> String? {
        guard let course = courses[id], !course.mayBeRevoked, course.endedAt == nil, let lifetime = lifetime(course),
            time < lifetime
        else { return nil }
        return "lease \(id) was reported as ended \(Self.text(lifetime - time)) too early"
    }

    static func text(_ nanoseconds: Int64) -> String { "\(Double(nanoseconds / 1000) / 1000) ms" }
}
