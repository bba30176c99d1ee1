import TestSupport
import Testing

@testable import Raft
@testable import RaftCampaigns

@Suite("Profiles of simulation runs", .heavy)
struct SimulationProfileTests {
    @Test("Settings that differ between nodes are valid and respect the assumptions about leases and clocks")
    func variation() throws {
        var differentCount = 0
        for seed in 0..<400 as Range<UInt64> {
            for name in [SimulationProfile.Name.swarm, .churn, .long] {
                let profile = SimulationProfile(seed: seed, name: name)
                let usual = profile.configuration
                let longestTimeout = try profile.clusterProfile().longestTimeout
                differentCount += profile.variation == 0 ? 0 : 1
                for id in 1...UInt64(profile.nodeCount + profile.spareCount) {
                    let own = profile.settings(of: NodeID(id))
                    try own.validate()
                    #expect(own.electionTimeout.lowerBound >= usual.electionTimeout.lowerBound)
                    #expect(own.heartbeatInterval <= usual.heartbeatInterval)
                    #expect(own.maximumClockDrift >= usual.maximumClockDrift)
                    if let window = profile.leaseWindow { #expect(own.unfitness(ofLeaseWindow: window) == nil) }
                    #expect(longestTimeout >= own.electionTimeout.upperBound)
                }
            }
        }
        #expect(differentCount > 100)
    }

    @Test("With zones, only the timers and the zone of a node differ from the settings of the run")
    func withoutTimers() throws {
        func lines(_ settings: Configuration) -> [String] {
            var text = ""
            dump(settings, to: &text)
            return text.split(separator: "\n").map(String.init)
        }
        var count = 0
        for seed in 0..<400 as Range<UInt64> {
            let profile = SimulationProfile(seed: seed)
            guard profile.layout.zoneCount > 0, profile.variation == 0, profile.witness != 1 else { continue }
            count += 1
            var expected = profile.configuration
            (expected.zone, expected.timingBounds) = ("zone-1", profile.layout.timingBounds)
            let own = profile.settings(of: 1)
            #expect(expected.environment.hasOwnTiming && !own.environment.hasOwnTiming)
            let other = zip(lines(own), lines(expected)).filter { $0 != $1 && !$0.contains("hasOwnTiming") }
            #expect(other.isEmpty, "seed \(seed): \(other)")
        }
        #expect(count > 10)
    }

    @Test("Every layout gives a valid first configuration, also with fewer nodes")
    func layouts() throws {
        var drawn: Set<String> = []
        for seed in 0..<1000 as Range<UInt64> {
            var profile = SimulationProfile(seed: seed, name: .churn)
            if profile.layout.zoneCount > 0 { drawn.insert("\(profile.layout.zoneCount) zones") }
            if profile.witness != nil { drawn.insert("a witness") }
            while profile.nodeCount > 0 {
                let ids = (1...UInt64(profile.nodeCount)).map { NodeID($0) }
                let members = try profile.members(ids)
                #expect(members.voters == ids)
                profile.nodeCount -= 1
            }
        }
        #expect(drawn == ["2 zones", "3 zones", "a witness"])
    }

    @Test("The seeds cover every snapshot trigger and every way to end a run")
    func drawn() {
        let profiles = (0..<1000).map { SimulationProfile(seed: $0) }
        #expect(profiles.contains { $0.configuration.snapshotPolicy.logBytes != nil })
        #expect(profiles.contains { $0.configuration.snapshotPolicy.interval != nil })
        #expect(profiles.contains { $0.configuration.snapshotPolicy.entryCount != nil })
        #expect(Set(profiles.map(\.finale)).count == SimulationProfile.Finale.allCases.count)
    }
}
