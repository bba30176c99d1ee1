import Foundation
import TestSupport
import Testing

@Suite("The data that is recorded for each release", .processes, .serialized, .timeLimit(.minutes(20)))
struct RecordedDataTests {
    /// The releases that have such data, oldest first. There is none until its first release is recorded.
    private static func releases(with data: RecordedData) throws -> [String] {
        let text = try String(contentsOf: ReleasedDataTests.folder.appending(path: "../releases.txt"), encoding: .utf8)
        let all = text.split(separator: "\n").map { line in String(line.prefix { $0 != " " }) }
        return Array(all.drop { $0 != data.firstRelease })
    }

    @Test(
        "That of the last release opens with every acknowledged write, and takes more", .long,
        arguments: try RecordedData.allCases.filter { try !releases(with: $0).isEmpty })
    func lastRelease(_ data: RecordedData) async throws {
        let release = try #require(try Self.releases(with: data).last)
        try await data.verify(in: ReleasedDataTests.folder.appending(path: release).path)
    }

    @Test("So does that of every earlier release", .long, arguments: RecordedData.allCases)
    func earlierReleases(_ data: RecordedData) async throws {
        for release in try Self.releases(with: data).dropLast() {
            try await data.verify(in: ReleasedDataTests.folder.appending(path: release).path)
        }
    }

    @Test(
        "This version's data is recorded, and opens again", .needs(variable: "RAFT_RECORD_DATA", from: ".ci/release"),
        arguments: RecordedData.allCases)
    func record(_ data: RecordedData) async throws {
        let folder = try #require(ProcessInfo.processInfo.environment["RAFT_RECORD_DATA"])
        try await data.record(in: folder)
        try await data.verify(in: folder)
    }
}
