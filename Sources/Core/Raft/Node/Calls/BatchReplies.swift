/// The replies that a ``BatchCall`` has so far. Each command keeps the first one that it gets.
struct BatchReplies {
    /// Empty once they are taken.
    private var replies: [EncodedReply?]
    private var missingCount: Int

    init(count: Int) {
        replies = Array(repeating: nil, count: count)
        missingCount = count
    }

    /// Returns false if the command has a reply already, or does not exist.
    @discardableResult
    mutating func set(_ reply: EncodedReply, at position: Int) -> Bool {
        guard position < replies.count, replies[position] == nil else { return false }
        replies[position] = reply
        missingCount -= 1
        return true
    }

    mutating func failMissing(with error: RaftError) {
        let failure = EncodedReply.failure(error)
        for position in replies.indices { set(failure, at: position) }
    }

    /// Returns all replies if none is missing, and only once.
    mutating func takeIfComplete() -> [EncodedReply]? {
        guard missingCount == 0, !replies.isEmpty else { return nil }
        var complete: [EncodedReply] = []
        complete.reserveCapacity(replies.count)
        for case let reply? in replies { complete.append(reply) }
        replies = []
        return complete
    }
}
