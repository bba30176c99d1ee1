import Foundation
import TestSupport
import Testing

/// One text file in Tests/Data/Scenarios.
struct ScenarioFile: CustomTestStringConvertible, Sendable {
    let name: String
    let text: String

    var path: String { "Tests/Data/Scenarios/\(name).txt" }
    var testDescription: String { name }

    static let all: [ScenarioFile] = {
        let folder = Repository.file("Tests/Data/Scenarios")
        let names = (try? FileManager.default.contentsOfDirectory(atPath: folder.path())) ?? []
        return names.filter { $0.hasSuffix(".txt") }.sorted().compactMap { name in
            (try? String(contentsOf: folder.appending(path: name), encoding: .utf8)).map {
                ScenarioFile(name: String(name.dropLast(".txt".count)), text: $0)
            }
        }
    }()
}
