internal import Raft

/// Draws faults that hit a whole zone at once, or the connections between two zones.
struct ZoneFaults {
    let layout: ClusterLayout
    /// In nanoseconds.
    let electionTimeout: Int64

    private enum Kind: CaseIterable { case cutOff, oneWay, powerLoss, slow }

    /// Returns a fault and its repair. The first step should run at once.
    func next(_ nodes: [SimulatedNode], _ random: inout RandomSource) -> [FaultSequences.Step] {
        func chance(_ percent: UInt64) -> Bool { random.next() % 100 < percent }
        func draw(_ range: ClosedRange<Int64>) -> Int64 {
            range.lowerBound + Int64(random.next() % UInt64(range.upperBound - range.lowerBound + 1))
        }
        func pick<Value>(_ values: [Value]) -> Value { random.pick(values) }
        func members(_ zone: Int) -> [NodeID] { nodes.map(\.id).filter { layout.zone(of: $0) == zone } }
        func ways(from some: [NodeID], to others: [NodeID]) -> [NodePair] {
            some.flatMap { a in others.map { NodePair(from: a, to: $0) } }
        }
        let drawn = 1 + Int(random.next() % UInt64(layout.zoneCount))
        let leader = nodes.last { $0.role == .leader }
        let zone = chance(40) ? leader.map { layout.zone(of: $0.id) } ?? drawn : drawn
        let inside = members(zone)
        let outside = nodes.map(\.id).filter { !inside.contains($0) }
        // From the time when nobody has noticed the fault until all have reacted.
        let pause = draw(electionTimeout / 4...electionTimeout * 5)
        switch pick(Kind.allCases) {
        case .cutOff:
            let both = ways(from: inside, to: outside) + ways(from: outside, to: inside)
            return [.init(faults: [.cut(both.sorted())]), .init(pause: pause, faults: [.cut([])])]
        case .oneWay:
            let other = pick((1...layout.zoneCount).filter { $0 != zone })
            let way = ways(from: inside, to: members(other))
            return [.init(faults: [.cut(way)]), .init(pause: pause, faults: [.cut([])])]
        case .powerLoss:
            let crashes = inside.map { Fault.crash($0, losingPower: true, afterChanges: nil) }
            // The machines start together, or one after another.
            let starts = inside.map { Fault.start($0) }
            if chance(50) { return [.init(faults: crashes), .init(pause: pause, faults: starts)] }
            return [.init(faults: crashes)]
                + starts.map { .init(pause: pause / Int64(starts.count), faults: [$0]) }
        case .slow:
            let both = ways(from: inside, to: outside) + ways(from: outside, to: inside)
            let disks = inside.map { Fault.slowDisk($0, nanoseconds: 1_000_000...draw(10_000_000...90_000_000)) }
            let late = Fault.clog(both, nanoseconds: draw(10_000_000...electionTimeout / 4))
            return [
                .init(faults: disks + [late]), .init(pause: pause / 2, faults: [late]),
                .init(pause: pause / 2, faults: inside.map { .slowDisk($0, nanoseconds: 50_000...500_000) }),
            ]
        }
    }
}
