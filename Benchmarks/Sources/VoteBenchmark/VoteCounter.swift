internal import Foundation
internal import RaftNodes

/// A state machine that counts the votes for each name.
///
/// The counters are separate structs, because a generic one would not cost what a reader's struct costs.
protocol VoteCounter: InMemoryStateMachine, Sendable {
    init()
    var counts: [String: Int] { get }
    static func vote(name: String, note: String) -> Command
}

/// The state machine of docs/library/tutorial.md. Its vote also has a note, which sets the size of the command.
struct Votes: VoteCounter, Codable {
    struct Vote: ReplicatedCommand, Codable {
        var name: String
        var note: String
    }
    private(set) var counts: [String: Int] = [:]

    static func vote(name: String, note: String) -> Vote { Vote(name: name, note: note) }

    mutating func apply(_ vote: Vote, at id: LogID) -> Int {
        counts[vote.name, default: 0] += 1
        return counts[vote.name, default: 0]
    }
}

/// ``Votes``, with an `apply` of 1 ms. It sleeps, so that three nodes and their callers do not compete for processors.
struct SlowVotes: VoteCounter, Codable {
    private var votes = Votes()
    var counts: [String: Int] { votes.counts }

    static func vote(name: String, note: String) -> Votes.Vote { Votes.Vote(name: name, note: note) }

    mutating func apply(_ vote: Votes.Vote, at id: LogID) -> Int {
        usleep(1000)
        return votes.apply(vote, at: id)
    }
}
