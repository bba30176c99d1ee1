import ArgumentParser
import RaftNodes

/// The program whose settings and node the tests look at.
struct Tally: NodeProgram, Codable {
    struct Add: ReplicatedCommand, Codable { var amount: Int }
    struct Total: Query {
        func answer(from tally: Tally) -> Int { tally.total }
    }
    struct Dev: ParsableCommand {}

    static let commands: [any ParsableCommand.Type] = [Dev.self]
    var total = 0

    mutating func apply(_ command: Add, at id: LogID) -> Int {
        total += command.amount
        return total
    }
}
