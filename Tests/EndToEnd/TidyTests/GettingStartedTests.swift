import Foundation
import TestSupport
import Testing

/// Compares the files that the article shows with files that are compiled and run. `.ci/checks/dependency` tries its manifest.
@Suite("Getting started", .heavy)
struct GettingStartedTests {
    private static let compiled = [
        "Sources/Tally/Counter.swift": "Examples/Actors/Counter/Counter.swift",
        "Tests/TallyTests/CounterTests.swift": "Tests/EndToEnd/ExamplesTests/CounterTests.swift",
        "Sources/Votes/Votes.swift": "Examples/StateMachines/Durable/Votes.swift",
        "Sources/Votes/Program.swift": "Examples/StateMachines/Durable/Program.swift",
        "Tests/VotesTests/VotesTests.swift": "Tests/EndToEnd/ExamplesTests/VotesTests.swift",
    ]

    private static func text(_ path: String) throws -> String {
        try String(contentsOf: Repository.file(path), encoding: .utf8)
    }

    @Test(
        "Every Swift file in a tutorial is one that is compiled",
        arguments: [("docs/actors/tutorial.md", "Tally"), ("docs/library/tutorial.md", "Votes")])
    func files(path: String, module: String) throws {
        let article = try Self.text(path)
        let shown = article.matches(of: /`([^`\n]+)`:\n\n```swift\n((?s:.*?))```\n/)
        let names = Self.compiled.keys.filter { $0.contains(module) }
        #expect(shown.map { String($0.1) }.sorted() == (["Package.swift"] + names).sorted())
        #expect(
            shown.count == article.components(separatedBy: "```swift").count - 1,
            "a Swift block of \(path) has no file name above it, so nothing compiles it")
        for file in shown {
            guard let source = Self.compiled[String(file.1)] else { continue }
            // A reader's module has another name.
            let expected = try Self.text(source).replacing(/import \w+Example/, with: "import \(module)")
            #expect(String(file.2) == expected, "copy \(source) to \(file.1) in \(path)")
        }
    }

    @Test("The program in the article about changing a program is one that is compiled")
    func upgrades() throws {
        let article = try Self.text("docs/library/change-your-program.md")
        let source = "Tests/Core/CodingTests/Orders.swift"
        #expect(
            article.contains("`Orders.swift`:\n\n```swift\n\(try Self.text(source))```\n"),
            "copy \(source) to the article")
    }
}
