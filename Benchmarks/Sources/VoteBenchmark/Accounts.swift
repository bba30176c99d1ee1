internal import Foundation
internal import RaftNodes

/// A large `Codable` state of small records.
struct Accounts: InMemoryStateMachine, Codable, Sendable {
    struct Account: Codable {
        var id: Int
        var name: String
        var email: String
        var note: String
        var balance = 0
        var isActive = true
        var openedAt: Date
        var tags: [String]

        init(id: Int) {
            self.id = id
            name = "Customer number \(id)"
            email = "customer-\(id)@example.com"
            note = "Opened at the counter, with the usual terms \(id)"
            openedAt = Date(timeIntervalSinceReferenceDate: Double(id))
            tags = ["retail", "zone-\(id % 3)"]
        }
    }

    enum Command: ReplicatedCommand, Codable {
        case open(count: Int)
        case deposit
    }

    /// An account takes about 200 bytes in a snapshot.
    static let countPerMegabyte = 5000

    private(set) var accounts: [Int: Account] = [:]

    mutating func apply(_ command: Command, at id: LogID) {
        switch command {
        case .open(let count):
            for id in accounts.count..<accounts.count + count { accounts[id] = Account(id: id) }
        case .deposit:
            accounts[0]?.balance += 1
        }
    }
}
