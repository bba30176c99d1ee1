// The replies that a node sends in every role.

extension NodeState {
    /// Sends a reply that says nothing about the log. It contains the current term, so it waits until that term is
    /// durable.
    mutating func answer(_ path: any ReplyPath, _ reply: PeerReply, _ effects: inout Effects) {
        let answer = AddressedReply(path: path, reply: reply)
        if !isTermDurable { settings.reached(.replyHeld) }
        effects.add(isTermDurable ? .reply(answer) : .replyAfterWrites(answer))
    }

    /// Refuses a read request, because this node does not lead in the request's term.
    mutating func refuse(_ request: ReadIndexRequest, _ path: any ReplyPath, _ effects: inout Effects) {
        guard !ReachProbe.ignores(request, self) else { return }
        answer(path, .readIndex(ReadIndexReply(term: currentTerm, id: request.id, index: nil)), &effects)
    }
}
