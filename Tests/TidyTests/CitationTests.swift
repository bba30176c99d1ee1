import Foundation
import TestSupport
import Testing

/// Comments, tests and articles must refer only to things that a reader can find.
@Suite("Citations", .heavy)
struct CitationTests {
    static let articles = SourceFile.all(under: "docs", endings: [".md"])

    static let files: [SourceFile] = {
        let code = ["Sources", "Tests", "docs"].flatMap {
            SourceFile.all(under: $0, endings: [".swift", ".c", ".h", ".md", ".txt"])
        }
        let readme = try? String(contentsOf: SourceFile.root.appending(path: "README.md"), encoding: .utf8)
        return code.filter { !$0.name.contains(".pb-c.") } + SourceFile.all(under: "Protos", endings: [".proto"])
            + [SourceFile(path: "README.md", lines: (readme ?? "").components(separatedBy: "\n"))]
    }()

    static func words(_ line: String) -> [String] {
        line.split { !($0.isLetter || $0.isNumber || $0 == "_") }.map(String.init)
    }

    /// Whether a word consists of one of `letters` and one or two digits.
    static func isNumber(_ word: String, _ letters: String) -> Bool {
        guard let first = word.first, letters.contains(first), (2...3).contains(word.count) else { return false }
        return word.dropFirst().allSatisfy { "0123456789".contains($0) }
    }

    @Test("Every cited bug and invariant has a line in its article", arguments: ["known-bugs", "invariants"])
    func lines(_ article: String) throws {
        let name = "\(article).md"
        let letters = article == "known-bugs" ? "RD" : "IL"
        let text = try #require(Self.articles.first { $0.name == name }).lines
        let listed = text.filter { $0.hasPrefix("- **") }.compactMap { Self.words($0).first }
        #expect(Set(listed).count == listed.count, "a number has two lines")
        var cited: Set<String> = []
        for file in Self.files where file.name != name {
            // Elsewhere, such words are values in tests.
            let letters =
                letters + (article == "invariants" && file.path.contains(/Raft(Simulation|Campaigns)\//) ? "AH" : "")
            for (number, line) in file.lines.enumerated() {
                for word in Self.words(line) where Self.isNumber(word, letters) {
                    cited.insert(word)
                    if !listed.contains(word) {
                        breach(file.path, number + 1, "\(word) has no line", cure: "Add one to \(name).")
                    }
                }
            }
        }
        #expect(cited.count > 10)
        for word in listed where !cited.contains(word) {
            breach(name, nil, "\(word) is cited nowhere", cure: "Remove its line, or name the test that covers it.")
        }
    }
}
