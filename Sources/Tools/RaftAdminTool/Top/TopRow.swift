/// One node in `raft top`: its state, and what it did between two of its answers.
struct TopRow: Hashable {
    /// Calls of one kind.
    struct Calls: Hashable {
        var perSecond: Double
        /// The latency that 99 of 100 calls did not exceed; nil without calls.
        var latency: Duration?
    }

    var id: UInt64?
    var address: String
    /// `leader`, `follower`, `candidate`, `learner`, `witness`, `stopped`, `removed` or `down`.
    var role: String
    var zone: String?
    /// The shortest recent round trip from the leader.
    var roundTrip: Duration?
    /// What clients called; nil without two answers of the same process.
    var writes, reads: Calls?
    /// The calls that the node could not serve.
    var failuresPerSecond: Double?
    /// The time that 99 of 100 syncs of the log did not exceed.
    var syncLatency: Duration?
    /// How many committed entries the node has not applied yet.
    var lag: UInt64?
    /// The used share of the disk with the data, from 0 to 1.
    var diskUse: Double?
    var certificateDays: Int?
    var certificateTimeLeft: String?
    var hasCertificateProblem = false

    /// - Parameter earlier: earlier answers, to compare with.
    static func rows(_ status: ClusterStatus, since earlier: ClusterStatus?) -> [TopRow] {
        let members = MemberView(status).rows
        let commit = status.nodes.compactMap { $0.status?.commit }.max() ?? 0
        return status.shownNodes.map { node in
            let before = earlier?.nodes.first { $0.id != nil && $0.id == node.id }?.status?.activity
            return TopRow(node, members.first { $0.id == node.id }, commit: commit, before)
        }
    }

    private init(
        _ node: ClusterStatus.Node, _ member: MemberView.Row?, commit: LogIndex, _ before: MemberStatus.Activity?
    ) {
        id = node.id
        address = node.address
        zone = member?.zone
        guard let status = node.status else {
            role = "down"
            return
        }
        role = node.role
        roundTrip = member?.roundTrip
        lag = commit.rawValue - min(commit, status.applied).rawValue
        certificateDays = status.certificates?.daysLeft
        certificateTimeLeft = status.certificates?.timeLeft()
        hasCertificateProblem = status.certificates?.problem != nil
        guard let activity = status.activity else { return }
        if activity.diskBytes > 0 { diskUse = 1 - Double(activity.freeDiskBytes) / Double(activity.diskBytes) }
        guard let before, activity.uptime > before.uptime else { return }
        let seconds = (activity.uptime - before.uptime) / .seconds(1)
        func rate(_ count: UInt64, _ earlier: UInt64) -> Double { Double(count - min(count, earlier)) / seconds }
        writes = Calls(
            perSecond: rate(activity.writeCount, before.writeCount),
            latency: activity.writes.since(before.writes).percentile(0.99))
        reads = Calls(
            perSecond: rate(activity.readCount, before.readCount),
            latency: activity.reads.since(before.reads).percentile(0.99))
        failuresPerSecond = rate(activity.failureCount, before.failureCount)
        syncLatency = activity.syncs.since(before.syncs).percentile(0.99)
    }

    var json: JSON {
        func whole(_ value: Double?) -> JSON { .number(value.map { UInt64($0.rounded()) }) }
        func microseconds(_ time: Duration?) -> JSON { whole(time.map { $0 / .microseconds(1) }) }
        return .object([
            .init("id", .number(id)), .init("address", .string(address)), .init("role", .string(role)),
            .init("zone", .string(zone)), .init("writesPerSecond", whole(writes?.perSecond)),
            .init("readsPerSecond", whole(reads?.perSecond)), .init("failuresPerSecond", whole(failuresPerSecond)),
            .init("writeMicroseconds", microseconds(writes?.latency)),
            .init("readMicroseconds", microseconds(reads?.latency)),
            .init("syncMicroseconds", microseconds(syncLatency)), .init("lag", .number(lag)),
            .init("diskPercent", whole(diskUse.map { $0 * 100 })),
            .init("certificateDaysLeft", .number(certificateDays.map { UInt64(clamping: $0) })),
        ])
    }
}
