internal import Raft

extension SimulationProfile {
    /// Something that only some runs have. A campaign can select its seeds by it.
    package enum Feature: String, CaseIterable, Sendable {
        /// The nodes are in several zones.
        case zones
        /// Whole zones are cut off, lose power or become slow.
        case zoneFaults = "zone-faults"
        /// One voter is a witness.
        case witness
        /// Each write needs copies in several zones at first.
        case copies
        /// The network or the disks become slower for good at the end.
        case slowdown
    }

    /// The settings that a ``Simulation`` with these arguments draws, without the cost of creating its nodes.
    package init(ofRun seed: UInt64, nodeCount: Int?, name: Name) {
        var random = RandomSource(seed: seed)
        self.init(seed: random.next(), nodeCount: nodeCount, name: name)
    }

    /// The settings of a run with timers and effects.
    package init(ofApplicationRun seed: UInt64, nodeCount: Int? = nil) {
        self.init(ofRun: seed, nodeCount: nodeCount, name: .keyvalue)
        runsApplication = true
    }

    package func has(_ feature: Feature) -> Bool {
        switch feature {
        case .zones: layout.zoneCount > 0
        case .zoneFaults: layout.zoneCount > 0 && faults.contains(.zones)
        case .witness: witness != nil
        case .copies: layout.durableZones > 1
        case .slowdown: slowdown != .nothing
        }
    }
}
