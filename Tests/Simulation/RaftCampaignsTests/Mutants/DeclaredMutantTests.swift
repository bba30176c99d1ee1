import Foundation
import TestSupport
import Testing

@testable import RaftCampaigns

@Suite("The list of mutants", .heavy)
struct DeclaredMutantTests {
    @Test("Numbers and names are unique, and a mutant that does not exist yet has no files")
    func unique() {
        let all = DeclaredMutant.all
        #expect(Set(all.map(\.number)).count == all.count)
        #expect(Set(all.map(\.name)).count == all.count)
        for mutant in all {
            #expect(mutant.files.isEmpty == (mutant.needs != nil), "\(mutant.name)")
            #expect(mutant.name.allSatisfy { $0.isLowercase || $0 == "-" }, "\(mutant.name)")
        }
        #expect(Set(all.compactMap { Int($0.number.prefix { $0 != "." }) }).isSuperset(of: 1...34))
    }

    @Test("Each mutant breaks the files that its declaration names, and no others")
    func files() throws {
        let folder = Repository.file("Tests/Data/Mutants")
        var broken: [String: Set<String>] = [:]
        for name in try FileManager.default.contentsOfDirectory(atPath: folder.path()) {
            let lines = try String(contentsOf: folder.appending(path: name), encoding: .utf8).split(separator: "\n")
            let header = try #require(lines.first { $0.hasPrefix("+++ b/") })
            let target = header.trimmingPrefix(#/\+\+\+ b/Sources/\w+//#)
            for line in lines where line.hasPrefix("+") {
                for part in line.components(separatedBy: "Mutant.isOn(\"").dropFirst() {
                    broken[String(part.prefix { $0 != "\"" }), default: []].insert(String(target))
                }
            }
        }
        for mutant in DeclaredMutant.all {
            let found = broken.removeValue(forKey: mutant.name) ?? []
            #expect(found == Set(mutant.files), "correct the declaration of \(mutant.name)")
        }
        #expect(broken.isEmpty, "declare each in DeclaredMutant.all")
    }

    @Test("A mutant is found only by its full number or name")
    func find() {
        #expect(DeclaredMutant.find("4.2")?.name == "index-before-term")
        #expect(DeclaredMutant.find("index-before-term")?.number == "4.2")
        #expect(DeclaredMutant.find("4") == nil)
        #expect(DeclaredMutant.find("") == nil)
    }

    @Test("Every mutant that no seed can detect has a scenario that does")
    func scenarios() throws {
        let lines = try String(
            contentsOf: Repository.file("Tests/Simulation/ScenarioTests/mutants.txt"), encoding: .utf8
        ).split(separator: "\n")
        for mutant in DeclaredMutant.all {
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
            let kept = try #require(KeptSeed(line), "\(line)")
            #expect(kept.line == line)
            #expect(names.insert(kept.name).inserted, "\(kept.name) has two lines")
        }
        let there = Set(DeclaredMutant.all.filter(\.isSearched).map(\.name))
        #expect(names == there, "search for their seeds: raft-simulate --mutants --keep")
    }
}
