/// Passes holds between the processes of a cluster, and finds out when another release runs on all of them.
///
/// A log cannot do that: two hosts may share no group, and a snapshot has no notes. So connected processes swap reports about
/// once a second. A hold only moves from unknown to held to ended, so reports may be lost, repeated and reordered. One process
/// that hears all others, such as a leader, is enough to end a hold for all.
package final class HoldExchange: Sendable {
    /// What a process knows about its cluster.
    package struct Cluster: Sendable {
        /// Reports of another generation are ignored, because a drill may reach the hosts of production.
        let generation: UInt64
        /// The other members that run the program.
        let others: [NodeID]
        let isVersionInForce: Bool

        package init(generation: UInt64, others: [NodeID], isVersionInForce: Bool) {
            self.generation = generation
            self.others = others
            self.isVersionInForce = isVersionInForce
        }
    }

    private struct Heard {
        let report: HoldReport
        var age = 0
    }

    private struct State {
        var cluster: Cluster?
        var heard: [NodeID: Heard] = [:]
    }

    package static let interval = Duration.milliseconds(500)
    /// The age, in intervals, at which a report expires. A member that is silent for longer may come back with any release.
    private static let maximumAge = 6
    private static let maximumNewsCount = 64

    /// Called on any thread when a report names a hold that this process may lack. It should lead to ``learn(in:)``.
    package let onNews = LockedFunction<Void>()
    private let ledger: TrapLedger
    private let state = Locked(State())

    package init(_ ledger: TrapLedger) { self.ledger = ledger }

    /// What to send to a member; empty before the first ``update(_:)``.
    package func report(for member: NodeID) -> [UInt8] {
        guard let cluster = state.withLock({ $0.cluster }) else { return [] }
        let heldThere = Set(state.withLock { $0.heard[member]?.report.held } ?? [])
        let traps = ledger.all
        let news = traps.filter { heldThere.contains($0.number) ? $0.state.hasEnded : $0.state.isPassedOn }
        return HoldReport(
            generation: cluster.generation, release: release(in: cluster),
            held: traps.filter(\.state.isPassedOn).map(\.number),
            news: news.suffix(Self.maximumNewsCount)
        ).encoded
    }

    /// Keeps a member's report for the next ``update(_:)``. Ignores what it cannot read.
    package func receive(_ bytes: [UInt8], from member: NodeID) {
        let report = try? HoldReport(decoding: bytes)
        state.withLock { $0.heard[member] = report.map { Heard(report: $0) } }
        if report?.news.isEmpty == false { onNews(()) }
    }

    /// Takes over what the others have reported, also before the replicas have started. It may wait for the disk.
    ///
    /// A new or returning process can lead before its next ``update(_:)``, and would then let held work run.
    package func learn(in cluster: Cluster) {
        let reports = reports(in: cluster)
        ledger.change { take(reports, into: &$0) }
    }

    /// Call it after each ``interval``, once the replicas have started. It may wait for the disk.
    package func update(_ cluster: Cluster) {
        state.withLock { state in
            state.cluster = cluster
            state.heard = state.heard.filter { $0.value.age < Self.maximumAge }
            for member in state.heard.keys { state.heard[member]?.age += 1 }
        }
        let reports = reports(in: cluster)
        ledger.change { traps in
            take(reports, into: &traps)
            guard reports.count == cluster.others.count else { return }
            HoldRules.endHolds(&traps, running: reports.map(\.release) + [release(in: cluster)])
        }
    }

    private func reports(in cluster: Cluster) -> [HoldReport] {
        let all = state.withLock { state in cluster.others.compactMap { state.heard[$0]?.report } }
        return all.filter { $0.generation == cluster.generation }
    }

    private func take(_ reports: [HoldReport], into traps: inout [Trap]) {
        for report in reports { HoldRules.merge(report.news, into: &traps) }
        HoldRules.revive(&traps, of: ledger.build)
    }

    private func release(in cluster: Cluster) -> HoldRules.Release {
        HoldRules.Release(build: ledger.build, isVersionInForce: cluster.isVersionInForce)
    }
}

extension HoldExchange.Cluster {
    /// Nil until a single node knows its members.
    package init?(of node: RaftNode<some StateMachine>) {
        let status = node.status
        guard let members = status.configuration?.members, let generation = node.clusterGenerationID else { return nil }
        self.init(
            generation: generation, others: members.filter { !$0.isWitness && $0.id != status.id }.map(\.id),
            isVersionInForce: status.applicationVersion >= node.settings.applicationVersion)
    }
}
