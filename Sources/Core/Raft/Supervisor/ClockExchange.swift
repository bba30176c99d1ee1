internal import DequeModule

/// Gives the commands of a leader their time. Called on the node's loop.
package protocol CommandClock: Sendable {
    /// - Parameter reading: nanoseconds since 1970; nil if the member does not tell.
    func heard(_ reading: Int64?, from member: NodeID)
    /// Called before each step of a leader.
    func lead(_ term: Term, voters: VoterQuorum)
    /// Writes the time into the command at this place of the payload. Called in the order of the log.
    func stamp(_ payload: inout [UInt8], at command: Range<Int>)
}

/// Carries the members' wall clocks to the leader, in the answers to votes and heartbeats. So a leader knows those of a
/// quorum from its first moment. It works on messages before the rules get them, which read no clock.
package final class ClockExchange: Sendable {
    private let read: @Sendable () -> Int64
    private let clock: (any CommandClock)?
    /// For the time of idempotency keys. Made for the first reading.
    private let members = Locked<MemberClocks?>(nil)

    /// - Parameters:
    ///   - clock: nil unless the member gives a time to every command.
    ///   - read: returns the wall clock in nanoseconds since 1970.
    package init(for clock: (any CommandClock)? = nil, read: @escaping @Sendable () -> Int64) {
        self.clock = clock
        self.read = read
    }

    @inline(never)
    func prepare(_ messages: inout [Message], _ state: inout NodeState, isLeader: Bool) {
        for at in messages.indices {
            switch messages[at] {
            case .peer(.request(let request, let path)):
                switch request {
                case .vote, .heartbeat: messages[at] = .peer(.request(request, reply: Path(path, read)))
                default: break
                }
            case .peer(.reply(.vote(let reply), let member)): heard(reply.wallClock, from: member, state)
            case .peer(.reply(.heartbeat(let reply), let member)): heard(reply.wallClock, from: member, state)
            default: break
            }
        }
        guard isLeader else { return }
        if let clock {
            guard let configuration = state.membership.current else { return }
            clock.lead(state.currentTerm, voters: VoterQuorum(configuration))
            for at in state.inbox.indices { stamp(&state.inbox[at]) }
            for at in messages.indices { stamp(&messages[at]) }
        }
        for at in state.inbox.indices where state.inbox[at].hasKeys {
            let time = agreedTime(state)
            state.inbox[at].setTimeOfKeys(time)
        }
        for at in messages.indices where messages[at].hasKeys { messages[at].setTimeOfKeys(agreedTime(state)) }
    }

    /// One clock that is ahead must not make keys expire early.
    private func agreedTime(_ state: borrowing NodeState) -> LeaderTime? {
        guard let configuration = state.membership.current else { return nil }
        let clocks = members.withLock { $0 } ?? MemberClocks(of: state.me)
        return clocks.agreed(by: VoterQuorum(configuration), own: LeaderTime(nanoseconds: read()), now: state.now)
    }

    private func heard(_ reading: Int64, from member: NodeID, _ state: borrowing NodeState) {
        let reading = reading == 0 ? nil : reading
        clock?.heard(reading, from: member)
        members.withLock { [me = state.me, now = state.now] members in
            if members == nil { members = MemberClocks(of: me) }
            members?.note(reading.map(LeaderTime.init(nanoseconds:)), of: member, now: now)
        }
    }

    private func stamp(_ message: inout Message) {
        guard case .client(.propose(var proposal)) = message,
            proposal.kind == .command || proposal.kind == .sessionCommand
        else { return }
        // Leaves `proposal` as the only owner of the payload, which would otherwise be copied.
        message = .local(.tick)
        for position in 0..<(proposal.ends?.count ?? 1) {
            let entry = proposal.range(at: position)
            let command = entry.dropFirst(proposal.kind.headerSize(of: proposal.payload[entry]))
            clock?.stamp(&proposal.payload, at: command)
        }
        message = .client(.propose(proposal))
    }

    /// Reads the clock when the answer leaves, which may be after a write to disk.
    private final class Path: ReplyPath {
        private let path: any ReplyPath
        private let read: @Sendable () -> Int64

        init(_ path: any ReplyPath, _ read: @escaping @Sendable () -> Int64) {
            self.path = path
            self.read = read
        }

        var isReusable: Bool { path.isReusable }

        func send(_ reply: PeerReply) {
            switch reply {
            case .vote(var vote):
                vote.wallClock = max(read(), 1)
                path.send(.vote(vote))
            case .heartbeat(var heartbeat):
                heartbeat.wallClock = max(read(), 1)
                path.send(.heartbeat(heartbeat))
            default: path.send(reply)
            }
        }
    }
}

extension Message {
    /// Whether it proposes a command with an idempotency key.
    fileprivate var hasKeys: Bool {
        guard case .client(.propose(let proposal)) = self, proposal.kind == .sessionCommand else { return false }
        var found = false
        proposal.forEachPayload { if KeyHeader.begins($0) { found = true } }
        return found
    }

    fileprivate mutating func setTimeOfKeys(_ time: LeaderTime?) {
        guard case .client(.propose(var proposal)) = self else { return }
        // Leaves `proposal` as the only owner of the payload.
        self = .local(.tick)
        for position in 0..<proposal.entryCount {
            let entry = proposal.range(at: position)
            guard KeyHeader.begins(proposal.payload[entry]) else { continue }
            KeyHeader.setTime(time, in: &proposal.payload, at: entry.lowerBound)
        }
        self = .client(.propose(proposal))
    }
}
