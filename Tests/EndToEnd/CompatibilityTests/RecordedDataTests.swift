import Foundation
import TestSupport
import Testing

@Suite("The data that is recorded for each release", .processes, .serialized, .timeLimit(.minutes(20)))
struct RecordedDataTests {
    @Test("It opens with every acknowledged write, and takes more", .long, arguments: RecordedData.allCases)
    func opens(_ data: RecordedData) async throws {
        let folder = ReleasedDataTests.folder
        let releases = try String(contentsOf: folder.appending(path: "../releases.txt"), encoding: .utf8)
        let all = releases.split(separator: "\n").map { line in String(line.prefix { $0 != " " }) }
        let first = try #require(all.firstIndex(of: data.firstRelease))
        for release in all[first...] { try await data.verify(in: folder.appending(path: release).path) }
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
