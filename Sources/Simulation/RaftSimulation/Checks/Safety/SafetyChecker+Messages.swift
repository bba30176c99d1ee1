package import Raft

// Checks what nodes tell each other against what is on their disks.

extension SafetyChecker {
    package func sending(_ request: PeerRequest) {
        let node = request.sender
        if case .vote(let vote) = request { elections?.asked(vote) }
        // A node may pass on what its leader says before the leader's term is on its own disk.
        guard let mirror = mirrors[node], !request.isRelayed else { return }
        let durable = mirror.hardState.currentTerm
        if case .heartbeat(let heartbeat) = request { reads.sent(heartbeat, now: now()) }
        if case .readIndex(let question) = request { reads.sent(question, now: now()) }
        switch request {
        case .vote(let vote) where vote.phase == .vote:
            if candidates.updateValue(node, forKey: vote.term).map({ $0 != node }) == true {
                reached(.twoCandidatesInOneTerm)
            }
            // A vote request of an earlier term may still be sent when its link opens. Its replies are not counted.
            let isStored = mirror.hardState == HardState(currentTerm: vote.term, votedFor: node)
            if durable <= vote.term, !isStored {
                fail("I9", "node \(node) requested votes in term \(vote.term), but its disk has \(mirror.hardState)")
            }
        case .vote(let vote):
            if vote.term > durable.next {
                fail("I9", "node \(node) requested pre-votes for term \(vote.term), but its disk has term \(durable)")
            }
        case .append, .heartbeat, .timeoutNow, .snapshot, .readIndex:
            if request.term > durable {
                fail("I9", "node \(node) sent a request in term \(request.term), but its disk has term \(durable)")
            }
        case .forward: break
        }
    }

    /// Invariant I9: A node votes once per term, and reports only a durable term, vote or log.
    package func replying(_ reply: PeerReply, from node: NodeID, to asker: NodeID) {
        acknowledged(reply, by: node, to: asker)
        if case .heartbeat(let heartbeat) = reply { messages?.sent(heartbeat, by: node) }
        guard let mirror = mirrors[node] else { return }
        let durable = mirror.hardState.currentTerm
        switch reply {
        case .vote(let vote):
            guard vote.isGranted, vote.phase == .vote else {
                if !vote.isGranted, vote.term > durable {
                    fail("I9", "node \(node) sent term \(vote.term) before storing it")
                }
                return
            }
            if mirror.hardState != HardState(currentTerm: vote.term, votedFor: asker),
                mirror.hardState.currentTerm <= vote.term
            {
                fail(
                    "I9",
                    "node \(node) granted its vote to node \(asker) in term \(vote.term), but its disk has \(mirror.hardState)"
                )
            }
            if let other = votesSent[node]?[vote.term], other != asker {
                fail("I9", "node \(node) voted for both \(other) and \(asker) in term \(vote.term)")
            }
            votesSent[node, default: [:]][vote.term] = asker
            elections?.granted(by: node, now: now())
        case .append(let append):
            if append.term > durable { fail("I9", "node \(node) sent term \(append.term) before storing it") }
            guard case .accepted(let through) = append.outcome, through > 0 else { return }
            guard let prefix = snapshotPrefix(at: through, on: node) ?? mirror.prefix(at: through) else {
                return fail(
                    "I9", "node \(node) acknowledged entry \(through), but its disk ends at \(mirror.entries.count)")
            }
            // The leader's own disk may lag behind. If both disks have the entry, they must agree.
            if let theirs = mirrors[asker]?.prefix(at: through), theirs != prefix, leaders[append.term]?.node == asker,
                mirrors[asker]!.hardState.currentTerm == append.term
            {
                fail("I9", "node \(node) acknowledged entry \(through), but has a different one than leader \(asker)")
            }
        case .heartbeat, .readIndex:
            if reply.term > durable { fail("I9", "node \(node) sent term \(reply.term) before storing it") }
            if case .heartbeat(let heartbeat) = reply { reads.answers(heartbeat, node, to: asker) }
            if case .readIndex(let answer) = reply { check(answer, of: node) }
        case .snapshot(let snapshot):
            if snapshot.term > durable { fail("I9", "node \(node) sent term \(snapshot.term) before storing it") }
            guard case .installed(let through) = snapshot.outcome, through > 0 else { return }
            let held = max(LogIndex(UInt64(mirror.entries.count)), snapshotEnd(of: node))
            if held < through { fail("I9", "node \(node) claims entry \(through), but its disk ends at \(held)") }
        case .forward: break
        }
    }

    /// I16: an earlier leader may have acknowledged any entry before this one's first.
    private func check(_ answer: ReadIndexReply, of leader: NodeID) {
        reads.answers(answer, of: leader)
        guard let index = answer.index, case let position = Int(clamping: index.rawValue) - 1,
            position < 0 || committed.indices.contains(position) && committed[position].id.term < answer.term
        else { return }
        fail("I16", "node \(leader) named entry \(index) for a read, which is older than its term \(answer.term)")
    }

    /// I16, for the reads of other members. It waits for the status, which has the configuration of the step.
    func checkGrantedReads(_ status: NodeStatus) {
        guard let questions = reads.granted.removeValue(forKey: status.id) else { return }
        let configurations = [status.configuration, before[status.id]?.configuration].compactMap(\.self)
        for question in questions
        where !reads.isConfirmed(by: status.id, for: question.asker, since: question.askedAt, configurations) {
            fail(
                "I16",
                "node \(status.id) confirmed a read of node \(question.asker) without a quorum after its question")
        }
    }
}

extension PeerRequest {
    /// Whether the sender is not the leader, but a neighbour of the receiver that passes on the leader's entries or sends
    /// its own snapshot for the leader.
    fileprivate var isRelayed: Bool {
        switch self {
        case .append(let request): request.relay != nil
        case .snapshot(let request): request.relay != nil
        case .vote, .heartbeat, .timeoutNow, .readIndex, .forward: false
        }
    }
}
