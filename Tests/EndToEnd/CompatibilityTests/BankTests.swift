import Foundation
import RaftPlatform
import TestSupport
import Testing

@testable import IntegrationTests

@Suite("The bank on hosts of many groups, as processes", .long, .processes, .serialized, .timeLimit(.minutes(30)))
struct BankTests {
    @Test("No acknowledged write is lost in any group under kills and power cuts")
    func faults() async throws {
        let bank = try await Bank(cutsPower: raft_has(RAFT_POWER_CUTS))
        for id in 1...3 { try bank.start(id) }
        for id in 1...3 { try await bank.untilServing(id) }
        for round in 0..<(ProcessInfo.processInfo.environment["RAFT_BANK_ROUNDS"].flatMap { Int($0) } ?? 3) {
            let ids = round % 3 == 2 ? [1, 2, 3] : [Int.random(in: 1...3)]
            try await bank.kill(ids, losingPower: round % 3 > 0)
            for id in ids { try bank.start(id) }
            for id in ids { try await bank.untilServing(id) }
        }
        try await bank.kill([1, 2, 3])
        bank.expectNoLoss()
    }

    @Test(
        "A group continues from its last host with all that this one had, and the lost hosts join it again", .exhaustive
    )
    func recovering() async throws {
        let bank = try await Bank()
        for id in 1...3 { try bank.start(id) }
        for id in 1...3 { try await bank.untilServing(id) }
        #expect(try await bank.run("group recover accounts-0 --on 1").errors.contains("recovery refused"))
        try await bank.raft("snapshot trigger --group accounts-0")
        // Host 1 is then in every majority.
        try await bank.kill([3])
        try await bank.kill([2])
        try bank.start(2)
        try await bank.untilServing(2)
        try await bank.kill([1, 2])
        try FileManager.default.removeItem(atPath: bank.directory.file("bank-2"))
        for id in 1...2 { try bank.start(id) }
        for group in 0..<64 { try await bank.raft("group recover accounts-\(group) --on 1") }
        try await bank.raft("group recover accounts-0 --on 1")
        try await bank.untilServing(1)
        try await bank.kill([1])
        for id in [1, 3] { try bank.start(id) }
        for id in 2...3 { try await bank.raft("group move accounts-0 --from \(id) --to \(id)") }
        try await bank.until("group list -o json", prints: /"accounts-0","leader":\d,"voters":\[1,2,3\]/)
        try await bank.untilServing(1)
        try await bank.kill([1, 2, 3])
        bank.expectNoLoss()
    }

    @Test(
        "Old hosts that return give way to a recovered group, and of two recovered groups one can be kept", .exhaustive)
    func returning() async throws {
        let bank = try await Bank()
        for id in 1...3 { try bank.start(id) }
        for id in 1...3 { try await bank.untilServing(id) }
        try await bank.kill([1, 2, 3])
        try bank.start(3)
        try await bank.raft("group recover accounts-1 --on 3")
        try await bank.kill([3])
        try bank.start(1)
        for group in 0...1 { try await bank.raft("group recover accounts-\(group) --on 1") }
        for id in 2...3 { try bank.start(id) }
        try await bank.until("group list", prints: /\n1 .* ok\n2 .* ok\n3 .* ok\n/)
        for id in 2...3 { try await bank.raft("group move accounts-0 --from \(id) --to \(id)") }
        // A recovered group's indexes have 13 digits or more.
        try await bank.until(
            "group list -o json", prints: /"accounts-0","leader":\d,"voters":\[1,2,3\],[^}]*"applied":\d{13}/)

        try await bank.until("group list", prints: /accounts-1 .*another group of this name/)
        // While one of the two groups is slow to answer, a move begins in the other. This one can add no replica to either.
        try await eventually("a move is refused", limit: .seconds(180)) {
            let ending = try await bank.run("group move accounts-1 --from 1 --to 1")
            return ending.code == 1 && ending.errors.contains("there are two groups accounts-1")
        }
        #expect(try await bank.run("group delete accounts-0 --on 3").errors.contains("is needed"))
        try await bank.raft("group delete accounts-1 --on 3")
        try await bank.until("group list", prints: /set aside on host 3 in \S+ group accounts-1 through/)
        try await bank.raft("group move accounts-1 --from 3 --to 3")
        try await bank.until("group list -o json", prints: /"accounts-1","leader":\d,"voters":\[1,3\]/)
    }

    @Test("With raft alone an operator lists, moves, drains, saves and deletes, and repairs a lost disk", .exhaustive)
    func operating() async throws {
        let bank = try await Bank()
        for id in 1...4 { try bank.start(id) }
        try await bank.untilServing(1)
        try await bank.until("group list", prints: /groups: 64, in trouble: 0/)
        try await bank.until("status", prints: /^cluster \w+\nHOST [\s\S]*groups: 64, in trouble: 0/)
        #expect(try await bank.run("top --once").errors.contains("--group"))
        #expect(try await bank.run("status --group none").code == 3)

        #expect(try await bank.run("group delete none").code == 3)
        #expect(try await bank.run("group move none --from 1 --to 4").code == 3)
        #expect(try await bank.run("group move accounts-7 --from 9 --to 4").code == 1)
        try await bank.raft("group move accounts-7 --from 1 --to 4")
        try await bank.until("group list -o json", prints: /"accounts-7","leader":\d,"voters":\[2,3,4\]/)
        try await bank.until("status --group accounts-7", prints: Regex(bank.address(4)))
        #expect(try await bank.raft("member add 4 \(bank.address(4)) --group accounts-8").contains("learner"))
        #expect(try await !bank.raft("snapshot trigger --group accounts-7").contains("failed"))
        try await bank.raft("top --once --interval 100ms --group accounts-8")
        try await bank.raft("snapshot save backup --group accounts-9")
        try await bank.raft("snapshot inspect backup")
        try await bank.raft("group drain 2")
        try await bank.until("group list", prints: /2 +\S+ +64 +0 +drained/)
        try await bank.raft("group create spare --on 2,3,4")
        try await bank.raft("group delete spare")
        #expect(try await bank.run("group create spare --on 2,3,4").errors.contains("was deleted"))

        try await bank.kill([3])
        try FileManager.default.removeItem(atPath: bank.directory.file("bank-3"))
        try bank.start(3)
        try await bank.raft("group move accounts-0 --from 3 --to 3")
        try await bank.until("group list", prints: /STATE\naccounts-1 .*host 3 has no replica[\s\S]*in trouble: 63/)
        #expect(try await bank.raft("group replace-host 3 3 --timeout 1m").contains("are moved"))
        try await bank.until("group list", prints: /in trouble: 0/)

        try await bank.kill([1])
        // Only the members of a group need a snapshot.
        #expect(try await !bank.raft("snapshot trigger --group accounts-7 --timeout 1m").contains(bank.address(1)))
        #expect(try await bank.run("snapshot trigger --group accounts-0 --timeout 1m").code == 1)
        #expect(try await bank.run("group forget-host 1").code == 1)
        try await bank.raft("group replace-host 1 4 --timeout 1m")
        try await bank.untilServing(4)
        // Hosts count their unfinished moves once a second.
        try await eventually("no move is listed") { try await bank.run("group list").text.contains("in trouble: 0") }
        #expect(try await bank.raft("group replace-host 1 4").hasPrefix("0 groups"))
        try await eventually("host 1 is forgotten") { try await bank.run("group forget-host 1").code == 0 }
        try await bank.kill([2, 3, 4])
        bank.expectNoLoss()
    }
}
