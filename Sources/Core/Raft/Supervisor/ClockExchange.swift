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

    /// - Parameters:
    ///   - clock: nil for a member that never leads.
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
            case .peer(.reply(.vote(let reply), let member)): heard(reply.wallClock, from: member)
            case .peer(.reply(.heartbeat(let reply), let member)): heard(reply.wallClock, from: member)
            default: break
            }
        }
        guard isLeader, let configuration = state.membership.current else { return }
        clock?.lead(state.currentTerm, voters: VoterQuorum(configuration))
        for at in state.inbox.indices { stamp(&state.inbox[at]) }
        for at in messages.indices { stamp(&messages[at]) }
    }

    private func heard(_ reading: Int64, from member: NodeID) {
        clock?.heard(reading == 0 ? nil : reading, from: member)
    }

    private func stamp(_ message: inout Message) {
        guard case .client(.propose(var proposal)) = message,
            proposal.kind == .command || proposal.kind == .sessionCommand
        else { return }
        // Leaves `proposal` as the only owner of the payload, which would otherwise be copied.
        message = .local(.tick)
        let headerSize = proposal.kind == .command ? 0 : SessionRequest.headerSize
        for position in 0..<(proposal.ends?.count ?? 1) {
            let command = proposal.range(at: position).dropFirst(headerSize)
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
