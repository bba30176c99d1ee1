internal import Raft

/// The settings of one ``SealSimulation``.
struct SealPlan: CustomStringConvertible {
    enum Fault: CaseIterable {
        case kill, blackout, restart, isolation, partition, handover, snapshot
        /// The leader gives up its vote.
        case demotion
        /// An operator lets writes go on, or accepts a state, without looking.
        case resumption, acceptance
    }

    var profile: SimulationProfile
    let mistake: JobMistake
    let hasEffects: Bool
    let oddMember: NodeID
    private(set) var faults: [Fault] = [.handover]

    init(seed: UInt64, using random: inout RandomSource) {
        let count = random.pick([1, 3, 3, 3, 3, 5])
        profile = SimulationProfile(seed: seed, nodeCount: count, name: .calm)
        profile.leaseWindow = nil
        profile.slowdown = .nothing
        profile.layout = ClusterLayout(witness: count > 1 ? random.pick([0, 0, 0, count]) : 0)
        profile.configuration = Configuration(id: 1, cluster: profile.configuration.cluster)
        profile.configuration.heartbeatInterval = .milliseconds(100)
        profile.configuration.electionTimeout = .milliseconds(400)...(.milliseconds(800))
        profile.configuration.maximumBackoff = .milliseconds(300)
        profile.configuration.snapshotPolicy = SnapshotPolicy(entryCount: random.pick([5, 30, 1000]), logBytes: nil)
        profile.configuration.maximumKeptEntries = random.pick([0, 0, 20, 1000])
        profile.makesSnapshots = true
        mistake = random.pick(JobMistake.allCases + [.setOrder, .changedApply])
        hasEffects = random.pick([true, false])
        oddMember = NodeID(count == 1 ? 1 : random.pick([1, 2]))
        for fault in Fault.allCases where random.next() % 5 < 2 { faults.append(fault) }
    }

    var description: String {
        let program = hasEffects ? "an application" : "a machine"
        return
            "\(profile.nodeCount) voters; \(profile.layout); \(program) that depends on \(mistake); \(faults.map { "\($0)" })"
    }
}
