import Foundation
import TestSupport
import Testing

/// Checks a requirement of a target. A violation fails the test, and the remaining inputs still run.
func require(_ condition: Bool, _ text: @autoclosure () -> String) {
    if !condition { Issue.record("\(text())") }
}

/// Runs the recorded fuzzing inputs and each target's initial inputs without a sanitizer.
@Suite("The recorded fuzzing inputs", .heavy)
struct CorpusTests {
    private static let folder = Repository.file("Tests/Programs/Fuzzing/Corpus")

    /// The recorded inputs, one per line in Base64.
    private static func kept(_ target: String) throws -> [[UInt8]] {
        try String(contentsOf: folder.appending(path: "\(target).txt"), encoding: .utf8).split(separator: "\n").map {
            Array(try #require(Data(base64Encoded: String($0)), "not Base64 in \(target).txt: \($0)"))
        }
    }

    @Test("Every recorded input is decoded or refused without a violation", arguments: Target.all.map(\.name))
    func inputs(_ name: String) throws {
        let target = try #require(Target.all.first { $0.name == name })
        for input in try target.seeds() + (name == "flags" ? [] : Self.kept(name)) { target.run(input) }
    }

    /// A debug build of ArgumentParser validates all options anew for each of them.
    @Test(
        "Every recorded command line is parsed or refused without a violation",
        .needs(variable: "RAFT_COMPATIBILITY", from: ".ci/run exhaustive"))
    func commandLines() throws {
        let target = try #require(Target.all.first { $0.name == "flags" })
        for input in try Self.kept("flags") { target.run(input) }
    }

    @Test("Every fuzz target has a file of recorded inputs, and every file has its target")
    func complete() throws {
        let files = try FileManager.default.contentsOfDirectory(atPath: Self.folder.path()).filter {
            $0.hasSuffix(".txt")
        }
        #expect(Set(files) == Set(Target.all.map { "\($0.name).txt" }), ".ci/campaigns/fuzz --keep TARGET writes one")
    }
}
