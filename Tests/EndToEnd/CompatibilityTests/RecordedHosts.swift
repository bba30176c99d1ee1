import Foundation
import TestSupport
import Testing

@testable import IntegrationTests

/// The ledger has the highest acknowledged balance of each account.
enum RecordedHosts {
    static func record(_ archive: RecordedData.Archive) async throws {
        let bank = try await Bank(hostCount: 3)
        for id in 1...3 { try bank.start(id) }
        for id in 1...3 { try await bank.untilServing(id) }
        for line in [
            "snapshot trigger --group accounts-0", "group create deleted --on 1,2,3", "group delete deleted",
            "group create moved --on 1,2", "group move moved --from 1 --to 3",
        ] { try await bank.raft(line) }
        try await bank.kill([1, 2, 3])

        // A backup gives every group a snapshot, so the archive gets the directories as they are before it.
        try await bank.directory.shell("mkdir backups killed && cp -a bank-? killed")
        bank.program = "ReleasedBankBackups"
        for id in 1...3 { try bank.start(id) }
        try await bank.directory.keepBackup()
        try await bank.kill([1, 2, 3])
        try await archive.pack(
            "backup -C killed bank-1 bank-2 bank-3", bank.balances.compactMapValues { $0.max() }, of: bank.directory)
    }

    static func verify(_ archive: RecordedData.Archive) async throws {
        for restores in archive.isComplete ? [false, true] : [false] {
            let bank = try await Bank(hostCount: 3)
            let ledger: [Int: Int] = try await archive.unpack(into: bank.directory)
            if restores {
                try await bank.directory.shell("rm -r bank-?")
                let members = (1...3).map { "\($0)=\(bank.address($0))" }.joined(separator: ",")
                for id in 1...3 {
                    try await bank.raft(
                        "snapshot restore --supersede backup --id \(id) --cluster bank --data bank-\(id) --members \(members)"
                    )
                }
            }
            for id in 1...3 { try bank.start(id) }
            for id in 1...3 { try await bank.untilServing(id) }
            try await bank.until("group list -o json", prints: /"moved","leader":\d,"voters":\[2,3\]/)
            #expect(try await bank.run("group create deleted --on 1,2,3 --timeout 1m").errors.contains("was deleted"))
            try await eventually("every account gets a deposit", limit: .seconds(180)) {
                try await Task.sleep(for: .milliseconds(300))
                return Set(bank.balances.keys).isSuperset(of: ledger.keys)
            }
            try await bank.kill([1, 2, 3])
            let first = bank.balances.compactMapValues { $0.min() }
            #expect(ledger.count >= 64 && ledger.allSatisfy { first[$0.key, default: 0] > $0.value })
        }
    }
}
