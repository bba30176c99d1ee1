import RaftCampaigns
import RaftKeyValueSimulation

extension LongRun {
    static let ofKeyValue: [LongRun] =
        [
            LongRun("Under every fault, watches, leases and transactions keep their guarantees", events),
            LongRun("A witness with the key-value state machine continues after a snapshot", witness),
            LongRun("The same seed gives the same run of the key-value service") {
                try forSeeds(0..<5) { seed in
                    let runs = try (1...2).map { _ in try KeyValueSimulation.make(seed: seed).run(events: 3000) }
                    try require(runs[0] == runs[1], "two runs differ")
                }
            },
        ] + Lie.allCases.map(detection)

    private static func events() throws {
        // An event that never occurs would never be checked. A witness is too rare for these seeds.
        var missing = KeyValueTally.Event.allCases.filter { $0 != .witnessRestored }
        // The events that occur depend on the rules, so a few more seeds may be needed after a change of these.
        try forSeeds(0..<150) { seed in
            guard seed < 30 || !missing.isEmpty else { return }
            let (simulation, tally) = try KeyValueSimulation.make(seed: seed, lie: nil)
            _ = try simulation.run(events: 4000)
            missing.removeAll { tally.count($0) > 0 }
        }
        try require(missing.isEmpty, "no seed reaches \(missing)")
    }

    private static func witness() throws {
        var count = 0
        try forSeeds(0..<3000) { seed in
            let profile = SimulationProfile(seed: seed, name: .keyvalue)
            guard count < 3, profile.has(.witness), profile.faults.contains(.snapshots) else { return }
            let (simulation, tally) = try KeyValueSimulation.make(seed: seed, profile: profile, lie: nil)
            _ = try simulation.run(events: 4000)
            if tally.count(.witnessRestored) > 0 { count += 1 }
        }
        try require(count == 3, "only \(count) seeds restore a witness")
    }

    /// The invariants that detect each false answer.
    private static let invariants: [Lie: Set<String>] = [
        .skipsFirstChange: ["I26"], .losesMessage: ["I26", "L11"], .swapsMessages: ["I26", "L11"],
        .silencesWatch: ["L11"], .neverBeginsWatch: ["L11"], .losesProgress: ["L11"],
        .losesReports: ["L11"], .ignoresDrift: ["I29"], .keepsLeftKeys: ["I27", "I28"],
        .servesCompacted: ["I26"], .keepsLeasesByItself: ["I29"], .hastensLeases: ["I29"],
        .stopsLeases: ["L12"], .readsOldAnswer: ["I27"], .deniesWrites: ["I18", "I19"],
        .comparesWrongly: ["I26", "I27", "I28"], .keepsKeysOfLeases: ["I26", "I27", "I28"],
    ]

    private static func detection(of lie: Lie) -> LongRun {
        LongRun("The false answer \(lie) is detected by an invariant that it violates") {
            for seed in 0..<200 as Range<UInt64> {
                do {
                    _ = try KeyValueSimulation.make(seed: seed, lie: lie).simulation.run(events: 5000)
                } catch let violation as Violation {
                    return try require(
                        invariants[lie]?.contains(violation.invariant) == true, "seed \(seed): \(violation)")
                }
            }
            throw Failure(description: "no seed detects it")
        }
    }
}
