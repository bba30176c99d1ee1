import Foundation
import TestSupport
import Testing

@testable import RaftCampaigns

@Suite("The list of mutants", .heavy)
struct MutantTableTests {
    private let table: MutantTable

    init() throws {
        table = try MutantTable(text: String(contentsOf: Repository.file(MutantTable.path), encoding: .utf8))
    }

    @Test("A line gives one mutant, whatever ends it")
    func line() throws {
        let table = try MutantTable(
            text: "# A comment\r\n\r\n7.1\tname\tchurn\t-\t07-text\tA/B.swift,A/C.swift\tfault\tsource\r\n")
        let expected = DeclaredMutant(
            number: "7.1", name: "name", profile: .churn, features: [], scenario: "07-text",
            files: ["A/B.swift", "A/C.swift"])
        #expect(table.all == [expected])
    }

    @Test(
        "A wrong line is refused with its number and the remedy",
        arguments: [
            ("1 name swarm - - A.swift fault source", "there are 1 columns; write 8, with tabs between"),
            ("1\tname\tswam\t-\t-\tA.swift\tfault\tsource", "there is no profile \"swam\"; choose one of: "),
            ("1\tname\tswarm\tnone\t-\tA.swift\tfault\tsource", "there is no feature \"none\"; choose one of: "),
        ])
    func wrong(line: String, reason: String) {
        let failure = #expect(throws: MutantTable.Failure.self) { try MutantTable(text: "# A comment\n\(line)") }
        #expect(failure?.description.hasPrefix("\(MutantTable.path):2: \(reason)") == true)
    }

    @Test("Numbers and names are unique, and every mutant has files")
    func unique() {
        let all = table.all
        #expect(Set(all.map(\.number)).count == all.count)
        #expect(Set(all.map(\.name)).count == all.count)
        for mutant in all {
            #expect(!mutant.files.isEmpty, "\(mutant.name)")
            #expect(mutant.name.allSatisfy { $0.isLowercase || $0 == "-" }, "\(mutant.name)")
        }
        #expect(Set(all.compactMap { Int($0.number.prefix { $0 != "." }) }).isSuperset(of: 1...34))
    }

    @Test("Each mutant breaks the files that its declaration names, and no others")
    func files() throws {
        let folder = Repository.file("Tests/Data/Mutants")
        var broken: [String: Set<String>] = [:]
        for name in try FileManager.default.contentsOfDirectory(atPath: folder.path()) where name.hasSuffix(".patch") {
            let lines = try String(contentsOf: folder.appending(path: name), encoding: .utf8).split(separator: "\n")
            let header = try #require(lines.first { $0.hasPrefix("+++ b/") })
            let target = header.trimmingPrefix(#/\+\+\+ b/Sources/\w+//#)
            for line in lines where line.hasPrefix("+") {
                for part in line.components(separatedBy: "Mutant.isOn(\"").dropFirst() {
                    broken[String(part.prefix { $0 != "\"" }), default: []].insert(String(target))
                }
            }
        }
        for mutant in table.all {
            let found = broken.removeValue(forKey: mutant.name) ?? []
            #expect(found == Set(mutant.files), "correct the declaration of \(mutant.name)")
        }
        #expect(broken.isEmpty, "declare each in \(MutantTable.path)")
    }

    @Test("A mutant is found only by its full number or name")
    func find() {
        #expect(table.find("4.2")?.name == "index-before-term")
        #expect(table.find("index-before-term")?.number == "4.2")
        #expect(table.find("4") == nil)
        #expect(table.find("") == nil)
    }

    @Test("Every mutant that no seed can detect has a scenario that does")
    func scenarios() throws {
        let lines = try String(
            contentsOf: Repository.file("Tests/Simulation/ScenarioTests/mutants.txt"), encoding: .utf8
        ).split(separator: "\n")
        for mutant in table.all {
            guard let scenario = mutant.scenario else { continue }
            #expect(
                lines.contains { $0.split(separator: "\t") == [mutant.name[...], scenario[...]] }, "\(mutant.name)")
        }
    }

    @Test("Every existing mutant has a recorded seed that detects it")
    func kept() throws {
        let text = try String(
            contentsOf: Repository.file("Tests/Simulation/RaftSimulationTests/mutants.txt"), encoding: .utf8)
        var names: Set<String> = []
        for line in text.split(separator: "\n") {
            let kept = try #require(KeptSeed(line, in: table), "\(line)")
            #expect(kept.line == line)
            #expect(names.insert(kept.name).inserted, "\(kept.name) has two lines")
        }
        let there = Set(table.all.filter(\.isSearched).map(\.name))
        #expect(names == there, "search for their seeds: raft-simulate --mutants --keep")
    }
}
