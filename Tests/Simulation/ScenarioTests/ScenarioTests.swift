import Foundation
import RaftCampaigns
import RaftSimulation
import TestSupport
import Testing

@Suite("Scenarios as text", .heavy)
struct ScenarioTests {
    @Test("Every scenario passes, with all invariants checked after every event", arguments: ScenarioFile.all)
    func comesTrue(_ file: ScenarioFile) throws {
        do {
            let report = try Scenario(name: file.path, text: file.text).run()
            #expect(report.events > 50, "almost nothing happens in \(file.path)")
        } catch {
            Issue.record("\(error)")
        }
    }

    @Test("Every scenario has a title and a source, and ends with a check that the cluster makes progress")
    func shape() throws {
        #expect(ScenarioFile.all.count >= 50)
        for file in ScenarioFile.all {
            let scenario = try Scenario(name: file.path, text: file.text)
            #expect(scenario.title.hasSuffix("."), "\(file.path): the first line is not a sentence after \"# \"")
            #expect(scenario.source.count > 10, "\(file.path): the second line does not say where it comes from")
            #expect(scenario.endsInLivenessCheck, "\(file.path) does not end with: finally converge")
        }
    }

    @Test("The same text gives the same run")
    func repeats() throws {
        let file = try #require(ScenarioFile.all.first { $0.name == "21-figure-8-unreliable" })
        let scenario = try Scenario(name: file.path, text: file.text)
        #expect(try scenario.run() == scenario.run())
    }

    /// Rules whose violation no scenario detects, with the reason.
    private static let unnoticed: [String: String] = {
        let members = "no scenario yet; found by churn runs"
        let swarm = "no scenario yet; found by swarm runs"
        let forwards = "no scenario forwards a write; found by swarm runs and ForwardLinkTests"
        let power = "scenarios cannot describe repeated power failures; found by swarm runs"
        return [
            "ack-of-other-term": "in scenarios no answer outlives its link; found by RegressionTests",
            "round-of-other-term": "in scenarios no answer outlives its link; found by RegressionTests",
            "batch-results-reversed": "a scenario has no client that sends batches; found by keyvalue runs",
            "apply-after-failure": "the state machine of a scenario does not fail; found by ApplierTests",
            "damage-is-the-end": "no scenario flips bits; found by LogRecoveryTests",
            "suspect-end-is-torn": "no scenario flips bits; found by TornTailTests",
            "cut-keeps-configuration": members, "joint-quorum-of-union": members, "learner-counts": members,
            "removed-leader-counts": members, "configuration-at-commit": members, "two-changes": members,
            "change-before-own-commit": members, "joint-left-early": members, "voters-in-one-step": members,
            "snapshot-without-configuration": members, "edge-without-term": swarm,
            "purge-one-too-many": swarm, "old-snapshot-installed": swarm, "matching-log-dropped": swarm,
            "purge-before-snapshot": swarm, "snapshot-name-not-synced": swarm,
            "lease-without-entry": "no scenario yet; found by swarm runs", "rebuilt-not-taken": swarm,
            "forward-loss-is-nothing": forwards, "forward-sent-twice": forwards,
            "expire-ends-active": "no scenario is idle for a whole session timeout; found by swarm runs",
            "torn-end-overwritten": power, "peers-not-kept": power,
            "change-told-early": members,
            "guard-ignored": members,
            "joint-of-another-kept": members,
            "removed-stays-learner": members,
            "unfit-promoted": members,
            "start-with-old-members": members,
            "half-is-majority": swarm,
            "session-ends-early": swarm,
            "reply-forgotten-early": swarm,
            "lease-by-own-timeout": swarm,
            "committed-bytes-count-on": swarm,
            "room-not-told": swarm,
            "acked-without-room": swarm,
            "log-held-for-ever": swarm,
            "failed-build-is-last": swarm,
            "time-builds-nothing": swarm,
            "snapshot-named-too-early": swarm,
            "peer-given-up": swarm,
            "lost-bytes-stay-in-flight": swarm,
            "follower-reads-at-once": swarm,
            "fresh-by-newest-mark": swarm,
            "vote-in-one-copy": swarm,
            "recovery-of-any-member": swarm,
            "recovery-asks-no-node": swarm,
            "leases-remembered": "texts have no clients of the key-value service; keyvalue runs",
            "witness-refuses-snapshot": "texts have no key-value machine; keyvalue runs",
            "told-witness-counts": swarm,
        ]
    }()

    @Test(
        "Every rule that can be broken on purpose has a scenario that detects it, as `.ci/campaigns/mutants` verifies")
    func mutants() throws {
        let text = try String(
            contentsOf: Repository.file("Tests/Simulation/ScenarioTests/mutants.txt"), encoding: .utf8)
        let lines = text.split(separator: "\n").map { $0.split(separator: "\t").map(String.init) }
        for line in lines {
            try #require(line.count == 2, "\(line)")
            #expect(ScenarioFile.all.contains { $0.name == line[1] }, "\(line[0]): there is no scenario \(line[1])")
        }
        let names = lines.map { $0[0] } + Self.unnoticed.keys
        // Scenarios run single nodes with a plain state machine. The other rules have kept seeds.
        let table = try MutantTable(text: String(contentsOf: Repository.file(MutantTable.path), encoding: .utf8))
        let there = table.all.filter { $0.profile != .application && !$0.profile.isCampaign }.map(\.name)
        #expect(names.sorted() == there.sorted())
    }
}
