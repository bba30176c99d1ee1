internal import Raft

/// Draws requests of an operator about zones, the preferred zone and the number of copies, both sensible and senseless
/// ones.
///
/// They are not in the list of faults: a run that is repeated with fewer faults draws them again.
struct LayoutChanges {
    let layout: ClusterLayout
    private var random: RandomSource

    init(_ layout: ClusterLayout) {
        self.layout = layout
        random = RandomSource(seed: layout.changes)
    }

    /// Returns the time until the next request, in nanoseconds.
    mutating func pause() -> Int64 { 200_000_000 + Int64(random.next() % 3_000_000_000) }

    mutating func next(_ nodes: [SimulatedNode]) -> (at: SimulatedNode, request: ConfigurationRequest) {
        func pick<Value>(_ values: [Value]) -> Value { random.pick(values) }
        let stranger = pick(nodes)
        let leader = nodes.last { $0.role == .leader }
        let asked = random.next() % 8 == 0 ? stranger : leader ?? stranger
        let member = pick(nodes).id
        // The last zone does not exist.
        let zone = ClusterLayout.name(ofZone: 1 + Int(random.next() % UInt64(layout.zoneCount + 1)))
        switch random.next() % 8 {
        case 0, 1, 2: return (asked, .preferredZone(random.next() % 4 == 0 ? nil : zone))
        case 3, 4: return (asked, .durableZones(1 + Int(random.next() % 3)))
        // Nil asks the leader to record again what the node says.
        case 5: return (asked, .zone(member, nil))
        // A wrong zone is only a name: everything must work, if slower.
        case 6: return (asked, .zone(member, zone))
        default: return (asked, .zone(member, ClusterLayout.name(ofZone: layout.zone(of: member))))
        }
    }
}
