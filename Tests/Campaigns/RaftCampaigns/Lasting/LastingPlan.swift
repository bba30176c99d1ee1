internal import Raft

/// Draws the cluster and the faults of a ``LastingSimulation``.
struct LastingPlan {
    /// A write with this much data does not pass a narrow link.
    static let largeWriteBytes = 3000

    private var random: RandomSource
    private(set) var profile: SimulationProfile
    /// A member of the zone from which most writes come, or nil if all zones write alike.
    private(set) var busyMember: NodeID?

    init(seed: UInt64) {
        random = RandomSource(seed: seed ^ 0x6C61_7374)
        let count = random.pick([3, 3, 5])
        profile = SimulationProfile(seed: seed, nodeCount: count, name: .calm)
        // One way, in milliseconds: a region with a far third zone, three distant zones, or one city.
        let delays: [Int64] = random.pick([[5, 30, 40], [5, 30, 40], [15, 35, 45], [1, 1, 2]])
        let turn = random.pick([0, 1, 2])
        let preferredZone = chance(35) ? random.pick([1, 2, 3]) : 0
        profile.layout = ClusterLayout(
            zoneCount: 3, durableZones: chance(25) ? 2 : 1, witness: chance(20) ? random.pick(Array(1...count)) : 0,
            delays: (0..<3).map { delays[($0 + turn) % 3] * 1_000_000 }, preferredZone: preferredZone)
        if chance(25) { profile.preferences = (0..<count).map { _ in random.pick([.ordinary, .never]) } }
        if preferredZone == 0, chance(15) { busyMember = NodeID(random.pick([1, 2, 3])) }
        profile.configuration = Configuration(id: 1, cluster: profile.configuration.cluster)
        if busyMember != nil { profile.configuration.followsWritesAfter = .seconds(15) }
        profile.leaseWindow = nil
        profile.makesSnapshots = false
        profile.segmentBytes = 64 << 10
        profile.network.delay = 50_000...1_000_000
        profile.network.isOrdered = true
        profile.workload.clientCount = 0
        profile.workload.sessionClientCount = 0
        profile.workload.padding = 0
    }

    private mutating func chance(_ percent: UInt64) -> Bool { random.next() % 100 < percent }

    /// A time within this range of milliseconds.
    mutating func time(_ range: Range<UInt64>) -> Duration {
        .milliseconds(range.lowerBound + random.next() % UInt64(range.count))
    }

    /// Draws one fault, seldom two or none. Most of them hit the leader.
    mutating func faults(in members: ClusterConfiguration, leader: NodeID) -> [LastingFault] {
        let count = chance(5) ? 0 : chance(12) ? 2 : 1
        return (0..<count).map { position in
            let isAtLeader = chance(position == 0 ? 75 : 25)
            return fault(of: isAtLeader ? leader : random.pick(members.voters), in: members)
        }
    }

    /// How long to watch these faults. Most runs end as soon as a probation that does not double would show.
    mutating func duration(of faults: [LastingFault]) -> Duration {
        let times: [Duration] = faults.map { fault in
            switch (fault.kind, fault.course) {
            case (.cut, .forGood): .seconds(100)
            case (.slowDisk, .forGood), (_, .once): .seconds(130)
            case (.narrow, .forGood): .seconds(220)
            case (_, .recurring(_, let period)): max(.seconds(170), period * 11 / 4)
            }
        }
        return (times.max() ?? .seconds(60)) * (chance(4) ? 4 : 1)
    }

    private mutating func fault(of id: NodeID, in members: ClusterConfiguration) -> LastingFault {
        let everyTwoMinutes = LastingFault.Course.recurring(.seconds(60), period: .seconds(120))
        let healing = LastingFault.Course.once(.seconds(45))
        switch random.next() % 10 {
        case 0..<2:
            let milliseconds: ClosedRange<Int64> = random.pick([500...550, 500...1500, 1450...1500])
            let latency = (milliseconds.lowerBound * 1_000_000)...(milliseconds.upperBound * 1_000_000)
            let course = random.pick([.forGood, .forGood, .forGood, healing, everyTwoMinutes])
            return LastingFault(.slowDisk(id, nanoseconds: latency), course)
        case 2..<4:
            let course = random.pick([.forGood, .forGood, .forGood, healing])
            return LastingFault(.narrow(directions(of: id, in: members), maximumBytes: 1400), course)
        default:
            let flapping = LastingFault.Course.recurring(.seconds(3), period: .seconds(15))
            let mostly = LastingFault.Course.recurring(.seconds(6), period: .seconds(8))
            let brief = LastingFault.Course.recurring(.milliseconds(100), period: .seconds(10))
            let course = random.pick([
                .forGood, healing, flapping, flapping, mostly, mostly, everyTwoMinutes, everyTwoMinutes, brief,
            ])
            return LastingFault(.cut(directions(of: id, in: members)), course)
        }
    }

    /// The links from a member or its zone to another member or zone, to all others, or to all but one.
    private mutating func directions(of id: NodeID, in members: ClusterConfiguration) -> Set<NodePair> {
        func zone(of id: NodeID) -> [NodeID] { members.voters.filter { members.zone(of: $0) == members.zone(of: id) } }
        let near = chance(50) ? [id] : zone(of: id)
        let others = members.voters.filter { !near.contains($0) }
        let other = random.pick(others)
        let otherZone = zone(of: other).filter(others.contains)
        let far = random.pick([[other], otherZone, otherZone, others, others, others.filter { $0 != other }])
        let outward = Set(near.flatMap { from in far.map { NodePair(from: from, to: $0) } })
        let inward = Set(outward.map { NodePair(from: $0.to, to: $0.from) })
        return chance(70) ? outward.union(inward) : random.pick([outward, outward, inward])
    }
}
