/// Remembers the members or links that have cost a leadership, so that a fault that recurs causes ever fewer elections.
///
/// A probation never keeps a faulty leader in office; see ``LeaderRanking``.
package struct Probations<Subject: Hashable & Sendable>: Sendable {
    private var records: [Subject: (doublings: Int, end: Instant)] = [:]

    private static var maximumDoublings: Int { 6 }
    /// For how long after its end a probation still doubles the next one.
    private static var memory: Duration { .seconds(3600) }

    package init() {}

    /// Begins a probation. A fault during one only prolongs it, so that one bad minute does not cost an hour.
    package mutating func begin(_ subject: Subject, now: Instant, first: Duration = .seconds(60)) {
        records = records.filter { now - $0.value.end < Self.memory }
        let doublings = records[subject].map { min($0.doublings + (now < $0.end ? 0 : 1), Self.maximumDoublings) } ?? 0
        records[subject] = (doublings, now + first * (1 << doublings))
    }

    /// Nil unless the subject is on probation.
    func end(of subject: Subject, now: Instant) -> Instant? { records[subject].flatMap { now < $0.end ? $0.end : nil } }

    package func subjects(now: Instant) -> [Subject] { records.filter { now < $0.value.end }.map(\.key) }
}

extension NodeState {
    /// Notes that a member, which may be this node, has lost the leadership through a fault.
    mutating func putOnProbation(_ member: NodeID) { probations.begin(member, now: now, first: firstProbation) }

    var firstProbation: Duration { min(.seconds(60), settings.steadyInterval * 12) }
    var isOnProbation: Bool { probations.end(of: me, now: now) != nil }
}
