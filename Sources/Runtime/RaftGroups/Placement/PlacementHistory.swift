internal import Raft

/// The planner's history: which moves make progress, which have failed, and how long members have stored no entries. Pure. A
/// planner that begins without it only waits longer.
///
/// By default, a move that makes no progress for 30 s is given up, for example one to a full disk. Its target is
/// avoided for two minutes, or until it restarts.
struct PlacementHistory {
    private struct Member: Hashable {
        let group: Int
        let host: NodeID
    }
    private struct Watch {
        let target: NodeID
        var progress: UInt64
        var lowestLag: Int
        var idleTime = Duration.zero
        var seenAt: Instant
    }
    private struct Failures {
        var count = 0
        var avoidedUntil = Instant.zero
        /// The ``DiskState/run`` of the host at its last failure. A restart may have removed the cause.
        var run: UInt64?
    }

    /// Waiting times double with each failure, at most this many times.
    private static let maximumDoublingCount = 5

    /// How long a first move may be without progress. Its target is avoided four times as long.
    private let timeout: Duration
    private var watches: [Int: Watch] = [:]
    private var ofHosts: [NodeID: Failures] = [:]
    private var ofMembers: [Member: Failures] = [:]
    private var ailingSince: [Member: Instant] = [:]

    init(timeout: Duration) { self.timeout = timeout }

    /// Adds what is known of earlier moves to a host.
    mutating func complete(_ host: inout PlacementRules.Host, run: UInt64?, now: Instant) {
        guard let failures = ofHosts[host.id] else { return }
        if let run, run != failures.run {
            ofHosts[host.id] = Failures(count: failures.count, run: run)
            for member in ofMembers.keys where member.host == host.id { ofMembers[member]?.avoidedUntil = .zero }
        }
        (host.hasFailed, host.isAvoided) = (true, now < ofHosts[host.id]?.avoidedUntil ?? .zero)
    }

    /// Adds what is known of earlier surveys to a group.
    ///
    /// - Parameters:
    ///   - reachable: the hosts that answer beats. One whose replica hangs in its start gives no report all the same.
    ///   - limit: how long a voter may be ailing although its host answers; nil for ever.
    mutating func complete(
        _ group: inout PlacementRules.Group, at index: Int, _ reports: Reports, reachable: [NodeID] = [],
        limit: Duration?, now: Instant
    ) {
        for host in Set(reports.map(\.host) + reachable) {
            let member = Member(group: index, host: host)
            let isAiling = group.isSettled && group.voters.contains(host) && group.ailing.contains(host)
            ailingSince[member] = isAiling ? ailingSince[member] ?? now : nil
            if let limit, let since = ailingSince[member], now - since >= limit {
                let stopReason = reports.first { $0.host == host }?.report.stopReason
                if stopReason == nil { group.stuck.insert(host) } else { group.broken.insert(host) }
            }
        }
        for (member, failures) in ofMembers where member.group == index && now < failures.avoidedUntil {
            group.closed.insert(member.host)
        }
    }

    /// Looks at a group in which a move may be under way, and returns its target if the move is given up.
    mutating func judge(_ index: Int, _ reports: Reports, run: (NodeID) -> UInt64?, now: Instant) -> NodeID? {
        guard var watch = watches[index], let leader = EndingRules.leader(in: reports)?.report else { return nil }
        let (target, member) = (watch.target, Member(group: index, host: watch.target))
        let replica = reports.first { $0.host == target && $0.report.knowledge == .replica }?.report
        let isMember = replica != nil && leader.configuration?.member(target)?.incarnation == replica?.incarnation
        if isMember, replica?.stopReason == nil, leader.configuration?.isVoter(target) == true {
            (watches[index], ofHosts[target], ofMembers[member]) = (nil, nil, nil)
            return nil
        }
        let lag = replica.map { isMember ? leader.last.index.distance(above: $0.last.index) : .max } ?? .max
        let hasAdvanced = leader.progress != watch.progress || lag < watch.lowestLag
        // A planner that has paused, or a group without a leader, says nothing about the target.
        watch.idleTime = hasAdvanced ? .zero : watch.idleTime + min(now - watch.seenAt, timeout / 4)
        (watch.progress, watch.lowestLag, watch.seenAt) = (leader.progress, min(lag, watch.lowestLag), now)
        let hasStopped = replica?.stopReason != nil && leader.configuration?.learners.contains(target) == true
        guard hasStopped || watch.idleTime >= doubled(timeout, ofMembers[member]) else {
            watches[index] = watch
            return nil
        }
        watches[index] = nil
        func adding(to old: Failures?) -> Failures {
            Failures(count: (old?.count ?? 0) + 1, avoidedUntil: now + doubled(timeout * 4, old), run: run(target))
        }
        ofMembers[member] = adding(to: ofMembers[member])
        // Moves that fail together count once.
        if now >= ofHosts[target]?.avoidedUntil ?? .zero { ofHosts[target] = adding(to: ofHosts[target]) }
        return target
    }

    /// Notes to which host a group moves now, and returns whether that is new.
    @discardableResult
    mutating func note(target: NodeID?, of index: Int, now: Instant) -> Bool {
        guard watches[index]?.target != target else { return false }
        watches[index] = target.map { Watch(target: $0, progress: 0, lowestLag: .max, seenAt: now) }
        return target != nil
    }

    private func doubled(_ time: Duration, _ failures: Failures?) -> Duration {
        time * (1 << min(failures?.count ?? 0, Self.maximumDoublingCount))
    }
}
