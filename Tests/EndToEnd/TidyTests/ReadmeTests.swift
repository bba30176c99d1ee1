import Foundation
import TestSupport
import Testing

@Suite("The README", .heavy)
struct ReadmeTests {
    private static func text(_ path: String) throws -> String {
        try String(contentsOf: Repository.file(path), encoding: .utf8)
    }

    @Test("Every module is listed with its layer in the page about the architecture")
    func map() throws {
        let rows = try Self.text("docs/internals/architecture.md").split(separator: "\n")
        for (module, layer) in try Layer.ofModules() {
            #expect(rows.contains { $0.hasPrefix("| [\(layer.rawValue)]") && $0.contains("`\(module)`") }, "\(module)")
        }
    }

    @Test("Its figures are those of the page about performance")
    func figures() throws {
        let part = try #require(
            try Self.text("README.md").firstMatch(of: /(?s)<!-- figures: begin -->(.*)<!-- figures: end/))
        let figures = part.1.matches(of: /\*\*([0-9][^*]*)\*\*/).flatMap { $0.1.components(separatedBy: " / ") }
        let page = try Self.text("docs/reference/performance.md")
        #expect(figures.count >= 3)
        for figure in figures { #expect(page.contains(" \(figure) "), "\(figure)") }
    }
}
