package import Raft
package import RaftProtocol

/// Decides which member makes the next backup. Pure: the caller passes the time. Only the leader's decision counts.
///
/// Every member that makes backups reports regularly. A member that does not is ignored, so the next one takes over for it,
/// and also for one that has failed. A follower goes before the leader, which has more to do, and among the followers the
/// one with the oldest backup, so that the backups are on several machines.
package struct BackupTurnRules {
    private struct Report {
        var request: RequestBackupTurnRequest
        var at: Instant
    }
    private var reports: [NodeID: Report] = [:]
    /// The member that got the last turn, until it reports again.
    private var granted: (member: NodeID, at: Instant)?
    private var term: Term = 0
    private var begin: Instant = .zero

    package init() {}

    /// The time between two reports of a member.
    package static func pause(_ interval: Duration) -> Duration {
        min(max(interval / 8, .milliseconds(200)), .seconds(60))
    }
    /// A member that has missed this many reports is ignored.
    private static let missableCount = 3

    /// Takes a member's report.
    ///
    /// - Parameters:
    ///   - leader: the leader, which is this node.
    ///   - term: its term. A new leader knows nothing, and waits until every member has reported.
    /// - Returns: whether the member must begin a backup now.
    package mutating func isTurn(
        of member: NodeID, _ request: RequestBackupTurnRequest, leader: NodeID, term: Term, now: Instant
    ) -> Bool {
        if term != self.term {
            self = Self()
            self.term = term
            begin = now
        }
        let (pause, interval) = (Self.pause(request.interval), max(request.interval, .milliseconds(1)))
        reports[member] = Report(request: request, at: now)
        reports = reports.filter { now - $0.value.at <= pause * Self.missableCount }
        if let granted, granted.member == member || now - granted.at > pause * Self.missableCount { self.granted = nil }
        guard now - begin >= pause * 2, granted == nil, !reports.values.contains(where: \.request.isWriting) else {
            return false
        }
        let ages = reports.compactMapValues { report in report.request.newestAge.map { $0 + (now - report.at) } }
        if let newest = ages.values.min(), newest < interval { return false }
        // In whole intervals, because members that share a folder measure almost the same age.
        func rank(_ member: NodeID) -> (Int, Int, UInt64) {
            let age = ages[member].map { min($0 / interval, 1e9) } ?? 1e9
            return (member == leader ? 1 : 0, -Int(age), member.rawValue)
        }
        let next = reports.filter { $0.value.request.isReady }.keys.min { rank($0) < rank($1) }
        guard next == member else { return false }
        granted = (member, now)
        return true
    }
}

/// Gives the members their turns while this node leads.
final class BackupTurns: Sendable {
    private let rules = Locked(BackupTurnRules())

    /// - Parameter status: the current status of this node.
    /// - Returns: the entry that the member's backup must include; nil if it must not begin one now.
    func request(
        by member: NodeID, _ request: RequestBackupTurnRequest, _ status: NodeStatus, now: Instant
    ) -> LogIndex? {
        guard status.role == .leader else { return nil }
        let isTurn = rules.withLock {
            $0.isTurn(of: member, request, leader: status.id, term: status.currentTerm, now: now)
        }
        return isTurn ? status.commitIndex : nil
    }
}
