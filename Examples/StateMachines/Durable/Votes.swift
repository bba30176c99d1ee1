import RaftNodes

/// The votes for each name. Every node has the same.
struct Votes: StateMachine, Codable {
    struct Vote: ReplicatedCommand, Codable { var name: String }
    private(set) var counts: [String: Int] = [:]

    /// Returns how many votes the name has now.
    mutating func apply(_ vote: Vote, at id: LogID) -> Int {
        counts[vote.name, default: 0] += 1
        return counts[vote.name, default: 0]
    }
}
