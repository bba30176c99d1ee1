import Foundation
import Raft
import TestSupport
import Testing

@Suite("The steps of \"Change your program\", as processes", .long, .processes, .timeLimit(.minutes(20)))
struct ChangeYourProgramTests {
    @Test("Under load, a new field, command, timer and effect go forward and back, and each order is charged once")
    func steps() async throws {
        let shop = try await Queue()
        shop.program = "UpgradeExample"
        for id in 1...3 { try shop.start(id, "data", "1") }
        let buyer = try shop.example(["buy"])
        defer { buyer.signal(SIGKILL) }
        func boughtCount() -> Int { buyer.output.utf8.count { $0 == 10 } }
        func state(_ id: Int) -> Substring? {
            shop.nodes[id]?.output.split(separator: "\n").last { $0.hasPrefix("state ") }
        }
        func buySome() async throws {
            let count = boughtCount() + 10
            try await eventually("more orders") { boughtCount() >= count }
        }
        func replace(_ ids: [Int], by version: String) async throws {
            for id in ids {
                try await shop.kill([id])
                try shop.start(id, "data", version)
                try await eventually("node \(id) serves with version \(version)") { state(id) != nil }
                try await buySome()
            }
        }
        func snapshots() async throws {
            try await eventually("snapshots") { try await shop.run(["snapshot", "trigger"]).code == 0 }
        }
        /// The ids of the effects of each order.
        func effects(_ kind: String) -> [Int?: Set<Substring>] {
            shop.started.flatMap { $0.output.split(separator: "\n") }.compactMap {
                $0.wholeMatch(of: /effect (\S+): (\w+)\("(\d+)"\)/)
            }.filter { $0.2 == kind }
                .reduce(into: [:]) { $0[Int($1.3), default: []].insert($1.1) }
        }

        try await buySome()
        try await eventually("a mark") { FileManager.default.fileExists(atPath: shop.directory.file("data-1/applied")) }
        try await shop.kill([1])
        try FileManager.default.copyItem(atPath: shop.directory.file("data-1"), toPath: shop.directory.file("copy"))
        let replay = try await shop.example(["replay", "copy"]).ending()
        #expect(replay.code == 0 && replay.text.contains(/compared at \d/), "\(replay.text)")

        shop.environment = ["RAFT_HOLD_CLUSTER_VERSION": "1"]
        try await replace([1, 2, 3], by: "2")
        let early = try await shop.example(["reserve", "a"]).ending()
        #expect(early.code == 1 && early.text.contains("needs version 2"), "\(early.text)")
        try await snapshots()
        try await replace([3, 2, 1], by: "1")
        #expect(try await shop.run(["program", "version", "2"]).code != 0)
        try await replace([1, 2, 3], by: "2")
        #expect(effects("mail").isEmpty)

        let oldCount = boughtCount()
        try await eventually("the version rises") {
            try await shop.run(["program", "version", "2"]).code == 0
        }
        try await eventually("a reservation") { try await shop.example(["reserve", "a"]).ending().code == 0 }
        try await eventually("it expires") { (1...3).allSatisfy { state($0)?.contains("Optional(") == true } }
        try await shop.kill([1])
        let late = try await shop.example(["node", "1", "data-1", "1"]).ending()
        #expect(late.code == 1 && late.text.contains("cannot continue with its data"), "\(late.text)")
        try await replace([1], by: "2")

        buyer.signal(SIGKILL)
        _ = try await buyer.ending()
        let count = boughtCount()
        try await eventually("all charges, and the last mail") {
            Set(effects("charge").keys).isSuperset(of: (1...count).map { $0 }) && effects("mail")[count] != nil
        }
        try await eventually("equal states") { Set((1...3).map(state)).count == 1 }
        #expect(buyer.output == (1...count).map { "bought \($0) as \($0)\n" }.joined())
        #expect(effects("charge").values.allSatisfy { $0.count == 1 })
        #expect(effects("mail").allSatisfy { $0.key ?? 0 > oldCount && $0.value.count == 1 })
        try await shop.kill([1, 2, 3])
    }
}
