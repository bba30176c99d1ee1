/// An acknowledgement in which a follower or learner has told its leader that it needs no ``CommitNotice``.
///
/// If someone begins to wait before the commit is known here, the node withdraws the waiver: it sends the same acknowledgement
/// again, without the flag. Raft allows any message to arrive twice, so a leader of any release accepts that. If it is lost,
/// the next heartbeat brings the commit index.
struct NoticeWaiver: Sendable {
    let term: Term
    let stream: StreamID
    let sequence: UInt64
    let through: LogIndex
    let path: any ReplyPath

    init(_ request: AppendRequest, _ path: any ReplyPath) {
        term = request.term
        stream = request.stream
        sequence = request.sequence
        through = request.last.index
        self.path = path
    }

    var withdrawal: AddressedReply {
        let reply = AppendReply(term: term, stream: stream, sequence: sequence, outcome: .accepted(through: through))
        return AddressedReply(path: path, reply: .append(reply))
    }
}

extension NodeState {
    private var needsNotices: Bool { hasCommitWaiters || rulesAwaitEntries || handedOver.deadline != nil }

    func mayWaiveNotice(of request: AppendRequest, _ path: any ReplyPath) -> Bool {
        guard !needsNotices, request.traced.isEmpty, request.relay == nil else { return false }
        // A withdrawal is a second reply. The links of a host can carry one, although they offer no relays.
        return settings.environment.share != nil || path.isReusable
    }

    /// Forgets the waiver once it no longer matters, or withdraws it if someone waits. Called at the end of each step.
    mutating func reviewWaiver(_ effects: inout Effects) {
        guard let through = waiver?.through else { return }
        guard waiver?.term == currentTerm, through > commitIndex else {
            waiver = nil
            return
        }
        guard needsNotices, let withdrawal = waiver.take()?.withdrawal else { return }
        let isDurable = isTermDurable && through <= durableIndex
        effects.add(isDurable ? .reply(withdrawal) : .replyAfterWrites(withdrawal))
    }
}
