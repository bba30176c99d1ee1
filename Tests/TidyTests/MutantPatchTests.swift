import Foundation
import TestSupport
import Testing

/// Rules broken on purpose are patches: the source itself knows nothing of them.
@Suite("Patches of mutants", .heavy)
struct MutantPatchTests {
    private static let patches = SourceFile.all(under: "Tests/Mutants", endings: [".patch"])

    /// Name and files, from the table of the article.
    private static func declared() throws -> [(name: String, files: Set<String>)] {
        let page = try #require(CitationTests.articles.first { $0.name == "Mutants.md" })
        return page.lines.compactMap { line in
            let cells = line.split(separator: "|").map { $0.trimmingCharacters(in: .whitespaces) }
            guard cells.count == 5, cells[0].first?.isNumber == true else { return nil }
            let files = cells[3].split(separator: "`").filter { $0.contains("/") }.map { "Sources/\($0).swift" }
            return (cells[1].replacing("`", with: ""), Set(files))
        }
    }

    @Test("Each patch applies")
    func apply() throws {
        let git = Process()
        let output = Pipe()
        git.executableURL = URL(filePath: "/usr/bin/env")
        git.arguments = ["git", "apply", "--check"] + Self.patches.map(\.path)
        git.currentDirectoryURL = SourceFile.root
        git.standardError = output
        try git.run()
        let errors = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        git.waitUntilExit()
        #expect(git.terminationStatus == 0, "\(errors)`.ci/campaigns/mutants --build` says what to do")
    }

    @Test("Each mutant breaks the files that its row names, and no others")
    func files() throws {
        var broken: [String: Set<String>] = [:]
        for patch in Self.patches {
            let target = try #require(patch.lines.first { $0.hasPrefix("+++ b/") }).dropFirst("+++ b/".count)
            for line in patch.lines where line.hasPrefix("+") {
                for part in line.components(separatedBy: "Mutant.isOn(\"").dropFirst() {
                    broken[String(part.prefix { $0 != "\"" }), default: []].insert(String(target))
                }
            }
        }
        let declared = try Self.declared()
        #expect(declared.count > 40)
        for (name, files) in declared {
            let found = broken.removeValue(forKey: name) ?? []
            #expect(found == files, "correct the row of `\(name)` in DeclaredMutant.all and in Mutants.md")
        }
        #expect(broken.isEmpty, "give each a row in DeclaredMutant.all and in Mutants.md")
    }

    @Test("What is not the simulation's does not mention them")
    func production() {
        for file in TidyTests.sources where !file.path.hasPrefix("Sources/RaftSimulat") {
            for (number, line) in file.lines.enumerated() where line.contains("Mutant") {
                breach(file.path, number + 1, "a mutant", cure: "Break the rule in a patch: see the article Mutants.")
            }
        }
    }
}
