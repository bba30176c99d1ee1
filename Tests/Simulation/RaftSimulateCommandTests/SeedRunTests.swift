import ArgumentParser
import Foundation
import RaftCampaigns
import TestSupport
import Testing

@testable import RaftSimulateCommand

@Suite("Seeds and their options as text", .heavy)
struct SeedRunTests {
    @Test("A line with a seed and its options survives printing and parsing")
    func roundTrip() throws {
        for run in [
            SeedRun(7), SeedRun(7, nodes: 3), SeedRun(.max, nodes: 7, events: 1, profile: .disk),
            SeedRun(1, profile: RunKind(.long)),
        ] {
            #expect(try SeedRun(parsing: run.line[...], "here") == run)
        }
    }

    @Test(
        "An invalid line is refused with its place",
        arguments: ["x", "1 nodes=8", "1 events=0", "1 profile=no", "1 2", "-1"])
    func refused(line: String) throws {
        let error = #expect(throws: ValidationError.self) { try SeedRun(parsing: line[...], "file, line 3") }
        #expect(error?.message.hasPrefix("file, line 3: ") == true)
    }

    @Test("A missing file is named in the error")
    func noFile() {
        let error = #expect(throws: ValidationError.self) { try SeedRun.list(in: "/nowhere/seeds") }
        #expect(error?.message.contains("/nowhere/seeds") == true)
    }

    static let kept: [SeedRun] = {
        let file = Repository.file("Tests/Simulation/RaftSimulationTests/seeds.txt")
        return (try? SeedRun.list(in: file.path)) ?? []
    }()

    @Test("There are recorded seeds")
    func thereAreSome() { #expect(Self.kept.count > 5) }

    @Test("A campaign counts its runs and names the failures")
    func campaign() async throws {
        let outcome = await Campaign(runs: (1...3).map { SeedRun($0, events: 500) }, jobs: 2, minutes: nil).run()
        #expect(outcome.done == 3 && outcome.failed.isEmpty)
        #expect(outcome.summary.hasPrefix("3 seeds, "))
        #expect(outcome.hashLines.split(separator: "\n").count == 3)
        #expect(outcome.markTable.contains("segmentRolled"))
        #expect(!outcome.missingMarks.isEmpty, "three short runs cannot meet everything")
        let late = await Campaign(runs: (1...3).map { SeedRun($0, events: 500) }, jobs: 1, minutes: -1).run()
        #expect(late.done == 0)
    }

    @Test("The features of a seed are those of its run", arguments: [SimulationProfile.Name.swarm, .churn])
    func features(profile: SimulationProfile.Name) throws {
        var seen: Set<SimulationProfile.Feature> = []
        for run in (0..<60).map({ SeedRun($0, profile: RunKind(profile)) }) {
            let drawn = try run.simulation().profile
            #expect(run.features == Set(SimulationProfile.Feature.allCases.filter(drawn.has)))
            seen.formUnion(run.features)
        }
        #expect(seen == Set(SimulationProfile.Feature.allCases))
    }

    @Test("A campaign skips the seeds that lack a required feature", .exhaustive)
    func selection() async throws {
        let runs = (0..<300).map { SeedRun($0, events: 100) }
        let wanted = runs.filter { $0.features.isSuperset(of: [.zoneFaults, .witness]) }
        try #require((1...20).contains(wanted.count))
        let outcome = await Campaign(runs: runs, jobs: 2, minutes: nil, required: [.zoneFaults, .witness]).run()
        #expect(outcome.hashLines.split(separator: "\n").map { String($0.prefix { $0 != "\t" }) } == wanted.map(\.line))
        let count = wanted.count
        let (copies, slowdown) = (
            wanted.count { $0.features.contains(.copies) }, wanted.count { $0.features.contains(.slowdown) }
        )
        #expect(
            outcome.featureSummary == "with zones: \(count), with zone-faults: \(count), with witness: \(count), "
                + "with copies: \(copies), with slowdown: \(slowdown)")
    }

    @Test("A selection that no run meets is an error, not a success")
    func emptySelection() async throws {
        let command = try RaftSimulate.parse(["--profile", "calm", "--with", "zones", "--seeds", "0..<100"])
        let error = await #expect(throws: ValidationError.self) { try await command.run() }
        #expect(error?.message.hasPrefix("no run has zones") == true)
    }
}
