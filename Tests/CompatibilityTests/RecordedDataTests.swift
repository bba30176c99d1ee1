import Foundation
import TestSupport
import Testing

@Suite("The data that is recorded for each release", .processes, .serialized, .timeLimit(.minutes(20)))
struct RecordedDataTests {
    @Test("It opens with every acknowledged write, and takes more", .long, arguments: RecordedData.allCases)
    func opens(_ data: RecordedData) async throws {
        let folder = ReleasedDataTests.folder
        let releases = try String(contentsOf: folder.appending(path: "../releases.txt"), encoding: .utf8)
        // The first two have archives of another form, and the third had neither actors nor bundles.
        for line in releases.split(separator: "\n").dropFirst([.actors, .bundles].contains(data) ? 3 : 2) {
            try await data.verify(in: folder.appending(path: line.prefix { $0 != " " }).path)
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
