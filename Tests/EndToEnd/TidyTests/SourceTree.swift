import Foundation
import TestSupport
import Testing

/// A source file of the package as text.
struct SourceFile {
    /// The path from the package's root.
    let path: String
    let lines: [String]

    /// The lines without their comments, for rules that apply to code only.
    var code: [(number: Int, text: String)] {
        lines.enumerated().map { number, line in
            (number + 1, line.range(of: "//").map { String(line[..<$0.lowerBound]) } ?? line)
        }
    }
    var name: String { String(path.split(separator: "/").last ?? "") }

    /// All files under `folder` with one of these endings, in order. The test fails if there is none.
    static func all(under folder: String, endings: [String] = [".swift"]) -> [SourceFile] {
        do {
            return try Repository.paths(under: folder, endings: endings).map { path in
                let text = try String(contentsOf: Repository.file(path), encoding: .utf8)
                return SourceFile(path: path, lines: text.components(separatedBy: "\n"))
            }
        } catch {
            Issue.record(error)
            return []
        }
    }
}

/// Records a violation: the place, what is wrong and how to fix it.
func breach(_ file: String, _ line: Int?, _ what: String, cure: String) {
    Issue.record("\(file)\(line.map { ":\($0)" } ?? ""): \(what). \(cure)")
}
