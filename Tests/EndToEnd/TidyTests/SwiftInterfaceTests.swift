import Foundation
import TestSupport
import Testing

@Suite("Swift's private interfaces and disabled checks", .heavy)
struct SwiftInterfaceTests {
    private let page = "docs/internals/swift-interfaces.md"

    @Test("At most 80 properties have no check for exclusive access")
    func exclusivity() {
        let count = TidyTests.sources.flatMap(\.lines).count { $0.contains("@exclusivity(unchecked)") }
        #expect(count <= 80, "Remove the attribute where it saves least; see \(page).")
    }

    @Test("The manual lists each underscored name with the file that uses it")
    func underscoredNames() throws {
        let rows = try String(contentsOf: Repository.file(page), encoding: .utf8).split(separator: "\n")
        // Attributes that act only at compile time, and a function of POSIX.
        let allowed: Set<Substring> = ["_exported", "_disfavoredOverload", "_documentation", "_exit"]
        let pattern = /[ @.(<\[!&](_[A-Za-z][a-z]\w*)/
        var count = 0
        for file in TidyTests.sources {
            for (number, line) in zip(1..., file.lines) where hasUnderscoredWord(line) {
                let code = " " + line.components(separatedBy: "//")[0]
                for name in code.matches(of: pattern).map(\.1) where !allowed.contains(name) {
                    count += 1
                    if rows.contains(where: { $0.contains("`\(name)`") && $0.contains("`\(file.name)`") }) { continue }
                    breach(file.path, number, "`\(name)` is private", cure: "Avoid it, or add it to \(page).")
                }
            }
        }
        #expect(count > 0)
    }

    /// Spares most lines the regular expression, which is slow.
    private func hasUnderscoredWord(_ line: String) -> Bool {
        let bytes = line.utf8
        return bytes.contains(UInt8(ascii: "_"))
            && zip(bytes, bytes.dropFirst()).contains { $0 == UInt8(ascii: "_") && $1 >= UInt8(ascii: "A") }
    }
}
