import ArgumentParser
import RaftCampaigns
import TestSupport
import Testing

@testable import RaftSimulateCommand

@Suite("raft-simulate --mutants", .heavy)
struct MutantOptionsTests {
    private func options(_ arguments: String...) throws -> MutantOptions { try MutantOptions.parse(arguments) }

    @Test("A build without mutants says so, and how to build them")
    func refusal() throws {
        let error = #expect(throws: ValidationError.self) { try options("--mutants").check(areBuilt: false) }
        let text = try #require(error?.message)
        #expect(text.contains("this build has no mutants"))
        #expect(text.contains(".ci/campaigns/mutants --build"))
        #expect(throws: ValidationError.self) { try options("--mutant-child", "x").check(areBuilt: false) }
        try options("--mutants").check(areBuilt: true)
        try options().check(areBuilt: false)
    }

    @Test(
        "Invalid option combinations are refused",
        arguments: [
            ["--mutant", "4.1"], ["--kept"], ["--keep"],
            ["--mutants", "--base-seeds", "0"], ["--mutants", "--mutant", "4"],
        ])
    func refused(_ arguments: [String]) throws {
        let options = try MutantOptions.parse(arguments)
        #expect(throws: ValidationError.self) { try options.check(areBuilt: true) }
    }

    @Test("A mutant can be chosen by number or name; by default all run")
    func chosen() throws {
        let table = try MutantTable.read()
        let two = try options("--mutants", "--mutant", "4.2", "--mutant", "old-term-commit")
        #expect(two.chosen(from: table).map(\.number) == ["1", "4.2"])
        #expect(try options("--mutants").chosen(from: table).count > 50)
    }

    @Test("The campaign's seeds run with the same options as the command")
    func seedRun() {
        #expect(MutantRun(events: 10, nodes: nil).arguments == ["--events", "10", "--profile", "swarm"])
        #expect(
            MutantRun(events: 10, nodes: 3, profile: .churn).arguments == [
                "--events", "10", "--nodes", "3", "--profile", "churn",
            ])
    }
}
