import Foundation
import TestSupport
import Testing

@Suite("The data that is recorded for each release", .processes, .serialized, .timeLimit(.minutes(20)))
struct RecordedDataTests {
    /// A kind of data, and the folder of the release that has written it.
    struct Recording: CustomTestStringConvertible {
        let data: RecordedData
        let folder: String

        var testDescription: String { "\(folder)/\(data)" }
    }

    private static func recordings() throws -> [Recording] {
        let text = try String(contentsOf: ReleasedDataTests.folder.appending(path: "../releases.txt"), encoding: .utf8)
        let releases = text.split(separator: "\n").map { line in String(line.prefix { $0 != " " }) }
        var recordings: [Recording] = []
        for data in RecordedData.allCases {
            let folders = data.firstRelease.map { first in releases.drop { $0 != first } } ?? releases.suffix(1)
            // The oldest one passes every migration.
            let chosen = firstUnlessExhaustive(folders.dropLast()) + folders.suffix(1)
            recordings += chosen.map { Recording(data: data, folder: $0) }
        }
        // 0.8.0 is the last release that could be held at cluster version 1, and at format 3 of a host's directory.
        return recordings + [.application, .hosts, .work].map { Recording(data: $0, folder: "0.8.0/held") }
    }

    @Test("It opens with every acknowledged write, and takes more", .long, arguments: try recordings())
    func opens(_ recording: Recording) async throws {
        try await recording.data.verify(in: ReleasedDataTests.folder.appending(path: recording.folder).path)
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
