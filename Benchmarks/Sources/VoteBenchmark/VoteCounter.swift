internal import Foundation
internal import RaftNodes

/// A state machine that counts the votes for each name.
///
/// The counters are separate structs, because a generic one would not cost what a reader's struct costs.
protocol VoteCounter: InMemoryStateMachine, Sendable where Output == Int {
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

/// ``Votes``, applied on the node's event loop.
struct InlineVotes: VoteCounter, Codable {
    static var execution: StateMachineExecution { .inline }
    private(set) var counts: [String: Int] = [:]

    static func vote(name: String, note: String) -> Votes.Vote { Votes.Vote(name: name, note: note) }

    mutating func apply(_ vote: Votes.Vote, at id: LogID) -> Int {
        counts[vote.name, default: 0] += 1
        return counts[vote.name, default: 0]
    }
}

/// ``InlineVotes``, with a command that is encoded by hand.
struct EncodedVotes: VoteCounter, Codable {
    /// Encoded as the name, a separator, and the note.
    struct Vote: ReplicatedCommand {
        struct NotAVote: Error {}
        /// UTF-8 never has this byte.
        private static let separator: UInt8 = 0xFF

        var name: String
        var note: String
        var isCertainlyDecodable: Bool { true }

        init(name: String, note: String) {
            self.name = name
            self.note = note
        }

        init(decoding bytes: ArraySlice<UInt8>) throws {
            guard let end = bytes.firstIndex(of: Self.separator) else { throw NotAVote() }
            name = String(decoding: bytes[..<end], as: UTF8.self)
            note = String(decoding: bytes[(end + 1)...], as: UTF8.self)
        }

        func encode(into bytes: inout [UInt8]) {
            bytes.append(contentsOf: name.utf8)
            bytes.append(Self.separator)
            bytes.append(contentsOf: note.utf8)
        }
    }

    static var execution: StateMachineExecution { .inline }
    private(set) var counts: [String: Int] = [:]

    static func vote(name: String, note: String) -> Vote { Vote(name: name, note: note) }

    mutating func apply(_ vote: Vote, at id: LogID) -> Int {
        counts[vote.name, default: 0] += 1
        return counts[vote.name, default: 0]
    }
}
