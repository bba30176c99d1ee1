import Foundation
import TestSupport
import Testing

@testable import IntegrationTests

/// The ledger lists the open jobs.
enum RecordedApplication {
    static func record(_ archive: RecordedData.Archive) async throws {
        let queue = try await Queue()
        for id in 1...3 { try queue.start(id, "data") }
        try await queue.add(["finished"], in: 0)
        try await queue.work(until: ["finished"])
        // Two members are enough for the calls so far, but all three must make a snapshot.
        try await eventually("every member answers") {
            try await queue.run(["status", "-o", "json"]).text.matches(of: /"applied":[1-9]/).count == 3
        }
        try await queue.add(["dropped"], in: 3600)
        let timers = try await queue.raft("timer", "list", "-o", "json")
        let dropped = String(try #require(timers.firstMatch(of: /"id":"([^"]+)"/)).1)
        try await queue.add(["ready-in-snapshot"], in: 0)
        try await queue.add(["timer-in-snapshot"], in: 8)
        try await queue.raft("snapshot", "trigger")
        try await queue.raft("timer", "drop", dropped)
        try await queue.raft("snapshot", "save", "backup")
        try await queue.add(["timer-in-log"], in: 8)
        try await queue.kill([1, 2, 3])
        try await archive.pack(
            "backup data-?", ["ready-in-snapshot", "timer-in-snapshot", "timer-in-log"], of: queue.directory)
    }

    static func verify(_ archive: RecordedData.Archive) async throws {
        for data in archive.isComplete ? ["data", "restored"] : ["data"] {
            let queue = try await Queue()
            var open: [String] = try await archive.unpack(into: queue.directory)
            if data == "restored" {
                open.removeAll { $0 == "timer-in-log" }
                let members = (1...3).map { "\($0)=\(queue.address($0))" }.joined(separator: ",")
                for id in 1...3 {
                    try await queue.raft(
                        "snapshot", "restore", "--supersede", "backup", "--id", "\(id)", "--cluster", "jobs", "--data",
                        "restored-\(id)", "--members", members)
                }
            }
            for id in 1...3 { try queue.start(id, data) }
            try await queue.add(["new"], in: 0)
            try await queue.work(until: open + ["new"])
            #expect(Set(queue.notices.keys) == Set(open + ["new"]), "a finished or dropped job has run")
            try await queue.kill([1, 2, 3])
        }
    }
}
