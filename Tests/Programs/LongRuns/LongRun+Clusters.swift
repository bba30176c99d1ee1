import Raft
import RaftCampaigns
import RaftServiceSimulation

extension LongRun {
    static let ofClusters: [LongRun] =
        [
            LongRun("Clusters of every size keep all invariants under every fault") {
                try forSeeds(0..<60) {
                    try require(Simulation(seed: $0).run(events: 4000).events >= 4000, "it ends early")
                }
            },
            LongRun("Membership changes violate no invariant, whatever else fails", churn),
            LongRun("Clusters in several zones, and clusters with a witness, keep all invariants", zones),
            LongRun("The same seed gives the same run") {
                try forSeeds(1...10) {
                    try require(
                        Simulation(seed: $0).run(events: 3000) == Simulation(seed: $0).run(events: 3000),
                        "two runs differ")
                }
            },
            LongRun("Replaying the faults of a run repeats them at the same times and in the same order", replay),
            LongRun("Hosts keep their invariants under every fault, and a seed repeats its run", hosts),
            LongRun("The simulator finds no violation with timers and effects") {
                try forSeeds(0..<2) {
                    _ = try Simulation(seed: $0, profile: SimulationProfile(ofApplicationRun: $0)).run(events: 4000)
                }
            },
            LongRun("A service of actors keeps its invariants, and a seed repeats its run") {
                try forSeeds(0..<3) { seed in
                    let report = try ServiceSimulation(seed: seed).run()
                    try require(report.acknowledged > 0 && report.faults > 0, "nothing happened")
                    try require(ServiceSimulation(seed: seed).run() == report, "two runs differ")
                }
            },
        ] + SimulationProfile.Name.allCases.filter { $0 != .keyvalue }.map(profile)
        + BitFlips.Moment.allCases.map(bitFlips)

    private static func churn() throws {
        var asked = 0
        try forSeeds(0..<40) { seed in
            let simulation = try Simulation(seed: seed, name: .churn)
            _ = try simulation.run(events: 6000)
            asked += simulation.faults.count { if case .changeMembers = $0.fault { true } else { false } }
        }
        try require(asked > 100, "only \(asked) changes were requested")
    }

    private static func zones() throws {
        var count = 0
        try forSeeds(0..<400) { seed in
            guard count < 24 else { return }
            let simulation = try Simulation(seed: seed, name: seed % 2 == 0 ? .swarm : .churn)
            guard simulation.profile.has(.zones) || simulation.profile.has(.witness) else { return }
            count += 1
            _ = try simulation.run(events: 4000)
        }
        try require(count == 24, "only \(count) seeds have zones or a witness")
    }

    private static func replay() throws {
        try forSeeds(20...30) { seed in
            let drawn = try Simulation(seed: seed)
            _ = try drawn.run(events: 3000)
            let replay = try Simulation(seed: seed, faults: drawn.faults)
            _ = try replay.run(events: 3000)
            // Moments without a fault are also events, so the last faults may come after the end.
            try require(abs(replay.faults.count - drawn.faults.count) < 10, "faults are missing")
            try require(zip(replay.faults, drawn.faults).allSatisfy { $0 == $1 }, "the faults differ")
        }
    }

    private static func hosts() throws {
        try forSeeds(1...5) { seed in
            let report = try HostSimulation(seed: seed).run()
            try require(report.acknowledged > 0 && report.faults > 0, "nothing happened")
            try require(HostSimulation(seed: seed).run() == report, "two runs differ")
        }
    }

    private static func profile(_ name: SimulationProfile.Name) -> LongRun {
        LongRun("The profile \(name) has only its own faults, and passes") {
            try forSeeds(40..<45) { seed in
                let simulation = try Simulation(seed: seed, name: name)
                let kinds = simulation.profile.faults
                _ = try simulation.run(events: 3000)
                if name == .network {
                    try require(kinds.isDisjoint(with: [.crashes, .rot, .diskErrors]), "it has \(kinds)")
                }
                guard name == .calm else { return }
                let faults = simulation.faults.map(\.fault).filter { $0 != .cut([]) && !"\($0)".hasPrefix("free") }
                try require(kinds.isEmpty && faults.isEmpty, "it has \(kinds): \(faults)")
            }
        }
    }

    private static func bitFlips(_ moment: BitFlips.Moment) -> LongRun {
        LongRun("Wherever a bit flips, no acknowledged write is lost and no read is wrong (\(moment))") {
            let flips = BitFlips()
            var (refused, survived) = (0, 0)
            for (name, byteCount) in try flips.files() {
                let report = try flips.run(name, moment, every: max(byteCount / 5, 1) | 1)
                try require(report.faults.isEmpty, "\(name): \(report.faults.prefix(3))")
                refused += report.refusedCount
                survived += report.survivedCount
            }
            try require(moment != .stopped || refused > 0 && survived > 0, "\(refused) refused, \(survived) survived")
        }
    }
}
