import Foundation
import TestSupport
import Testing

/// Rules broken on purpose are patches: the source itself knows nothing of them.
@Suite("Patches of mutants", .heavy)
struct MutantPatchTests {
    private static let patches = SourceFile.all(under: "Tests/Data/Mutants", endings: [".patch"])

    @Test("Each patch applies", .needs(program: "git"))
    func apply() throws {
        let git = Process()
        let output = Pipe()
        git.executableURL = URL(filePath: "/usr/bin/env")
        git.arguments = ["git", "apply", "--check"] + Self.patches.map(\.path)
        git.currentDirectoryURL = Repository.root
        git.standardError = output
        try git.start()
        let errors = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        git.waitUntilExit()
        #expect(git.terminationStatus == 0, "\(errors)`.ci/campaigns/mutants --build` says what to do")
    }

    @Test("What is not the simulation's does not mention them")
    func production() {
        for file in TidyTests.sources where !file.path.contains(#/^(Sources/Simulation|Tests/Campaigns)//#) {
            for (number, line) in file.lines.enumerated() where line.contains("Mutant") {
                breach(
                    file.path, number + 1, "a mutant", cure: "Break the rule in a patch: see docs/internals/testing.md."
                )
            }
        }
    }
}
