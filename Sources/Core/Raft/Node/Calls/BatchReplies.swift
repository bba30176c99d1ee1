/// The replies that a batch has so far. Each command keeps the first one that it gets.
package struct BatchReplies<Reply> {
    /// Empty once they are taken.
    private var replies: [Reply?]
    private(set) var missingCount: Int

    package init(count: Int) {
        replies = Array(repeating: nil, count: count)
        missingCount = count
    }

    /// Use it only before the replies are taken.
    subscript(position: Int) -> Reply? { replies[position] }

    /// Returns false if the command has a reply already, or does not exist.
    @discardableResult
    package mutating func set(_ reply: Reply, at position: Int) -> Bool {
        guard position < replies.count, replies[position] == nil else { return false }
        replies[position] = reply
        missingCount -= 1
        return true
    }

    /// Returns all replies if none is missing, and only once.
    package mutating func takeIfComplete() -> [Reply]? {
        guard missingCount == 0, !replies.isEmpty else { return nil }
        var complete: [Reply] = []
        complete.reserveCapacity(replies.count)
        for position in replies.indices { if let reply = replies[position].take() { complete.append(reply) } }
        replies = []
        return complete
    }
}

extension BatchReplies<EncodedReply> {
    mutating func failMissing(with error: RaftError) {
        let failure = EncodedReply.failure(error)
        for position in replies.indices { set(failure, at: position) }
    }
}
