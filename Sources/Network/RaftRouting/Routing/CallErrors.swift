internal import Raft
internal import RaftTransport

/// The errors that a call has met, and the one among them that explains best why it was not served. Pure.
struct CallErrors {
    /// How much an error says, from the least to the most.
    private enum Weight: Int, Comparable {
        /// The node names the leader. What happened there says more.
        case hint
        /// The time ran out before the attempt to connect had a result.
        case stillConnecting
        case noConnection, noAnswer
        case answer
        /// The node knows why there is no leader.
        case leaderless

        init(_ status: RPCStatus) {
            guard let detail = status.detail else {
                if status.wasSent {
                    self = .noAnswer
                } else {
                    self = status.code == .deadlineExceeded ? .stillConnecting : .noConnection
                }
                return
            }
            self = detail.kind != .notLeader ? .answer : detail.leader == nil ? .leaderless : .hint
        }

        static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    }
    private struct Item {
        let text: String
        let reason: RaftClientError.Reason?
        let weight: Weight
    }
    /// The best ones of this round, and of the one before it.
    private var current: Item?
    private var previous: Item?
    /// Whether a node has answered in this round.
    private(set) var areFromNode = false

    mutating func note(_ status: RPCStatus, at endpoint: String) {
        if status.detail != nil { areFromNode = true }
        let weight = Weight(status)
        guard weight >= current?.weight ?? .hint else { return }
        current = Item(text: status.message(from: endpoint), reason: .init(status), weight: weight)
    }

    mutating func beginRound() {
        previous = current ?? previous
        current = nil
        areFromNode = false
    }

    private var best: Item? { [current, previous].compactMap { $0 }.max { $0.weight < $1.weight } }
    var text: String { best?.text ?? "no node was asked" }
    var reason: RaftClientError.Reason? { best?.reason }
}
