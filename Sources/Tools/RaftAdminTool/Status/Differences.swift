/// What the members of a cluster, or the replicas of one group, say about states that differ.
struct Differences {
    /// One member's own answer.
    struct Report {
        let id: NodeID
        let leads: Bool
        let writeStop: String?
        /// See ``NodeStatus/closure``.
        let closure: String?
    }

    struct ClosedMember {
        let id: NodeID
        let reason: String

        func text(noun: String) -> String { "\(noun) \(id) serves nothing: \(reason)" }
    }

    private let reports: [Report]

    init(_ reports: [Report] = []) { self.reports = reports }

    var closed: [ClosedMember] {
        reports.compactMap { report in report.closure.map { ClosedMember(id: report.id, reason: $0) } }
    }

    var closedIDs: JSON { .array(closed.map { .number($0.id.rawValue) }) }

    private var openLeader: Report? { reports.first { $0.leads && $0.closure == nil } }

    /// Whether the leader serves, and so repairs the closed members by itself.
    var hasOpenLeader: Bool { openLeader != nil }

    /// The leader's word counts, because a member that is cut off misses the end of a stop.
    var writeStop: String? {
        if let openLeader { return openLeader.writeStop }
        return reports.lazy.compactMap(\.writeStop).first
    }

    /// Whether a difference may keep writes from going on. A new leader knows of a stop only once it has applied its log.
    var mayBlockWrites: Bool { reports.contains { $0.writeStop != nil } || !hasOpenLeader && !closed.isEmpty }

    /// Why no write is taken; nil unless a difference is the reason.
    func standstill(noun: String) -> String? {
        guard let leader = reports.first(where: \.leads), let reason = leader.closure else { return writeStop }
        return "the leader, \(noun) \(leader.id), serves nothing: \(reason)"
    }
}

extension ClusterStatus {
    var differences: Differences {
        Differences(
            nodes.compactMap(\.status).map { status in
                Differences.Report(
                    id: status.id, leads: status.id == leading?.id, writeStop: status.writeStop,
                    closure: status.isClosed ? status.unavailableReason ?? "its state differs" : nil)
            })
    }
}
