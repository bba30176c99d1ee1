/// Forwards callers' writes to one leader, and returns their results. Each call ends with the reply of the leader, at
/// its deadline, or when the link closes.
final class ForwardLink: PeerLinkObserver, Sendable {
    /// The calls that are waiting for a reply.
    struct Load: Sendable {
        var count = 0
        var bytes = 0
        mutating func add(_ other: Load) {
            count += other.count
            bytes += other.bytes
        }
    }
    private struct Waiting: Sendable {
        let call: PendingCall
        let forward: ForwardCall
        let byteCount: Int
        /// Nil once the command was sent. From then on the leader may have it.
        var unsent: Proposal?

        init(_ proposal: Proposal, _ forward: ForwardCall) {
            call = proposal.call
            byteCount = proposal.payload.count
            unsent = proposal
            self.forward = forward
        }
    }
    private struct State: Sendable {
        var link: (any PeerLink)?
        var isOpen = false
        var isClosed = false
        /// Whether the link closes once all replies have arrived. It then accepts no more commands.
        var isRetired = false
        var lastID: UInt64 = 0
        var waiting: [UInt64: Waiting] = [:]
        /// The commands that arrived before the link was open, in order.
        var early: [UInt64] = []
        var load = Load()
        /// The time of the last reply, or of the first command after the link was idle.
        var silentSince = Instant.zero

        mutating func take(_ id: UInt64) -> Waiting? {
            guard let taken = waiting.removeValue(forKey: id) else { return nil }
            load.count -= 1
            load.bytes -= taken.byteCount
            return taken
        }
        var isDone: Bool { isRetired && waiting.isEmpty }
    }
    let leader: LeaderHint
    private let settings: Configuration
    private let loop: any Loop
    private let state = Locked(State())

    init(_ settings: Configuration, leader: LeaderHint, loop: any Loop) {
        self.settings = settings
        self.leader = leader
        self.loop = loop
    }

    var isClosed: Bool { state.withLock { $0.isClosed } }
    var load: Load { state.withLock { $0.load } }
    /// Since when commands wait without any reply; nil if none does.
    var silentSince: Instant? { state.withLock { $0.waiting.isEmpty ? nil : $0.silentSince } }

    func begin(_ transport: any Transport, at address: String) {
        let link = transport.connect(to: leader.id, at: address, observer: self)
        let isClosed = state.withLock { state in
            state.link = link
            return state.isClosed
        }
        if isClosed { link.close() } else { sendEarly() }
    }

    func forward(_ proposal: Proposal, _ call: ForwardCall) {
        enum Next {
            case send(any PeerLink, ForwardRequest)
            case wait, refuse
        }
        let next = state.withLock { state -> Next in
            guard !state.isClosed else { return .refuse }
            if state.waiting.isEmpty { state.silentSince = loop.now }
            state.lastID += 1
            let id = state.lastID
            state.load.add(Load(count: 1, bytes: proposal.payload.count))
            state.waiting[id] = Waiting(proposal, call)
            guard state.isOpen, let link = state.link else {
                state.early.append(id)
                return .wait
            }
            return prepare(id, &state).map { .send(link, $0) } ?? .wait
        }
        switch next {
        case .send(let link, let request):
            link.send(.forward(request))
        case .refuse: proposal.call.fail(unreachable("the link was closed"))
        case .wait: break
        }
    }

    /// Marks a command as sent, and returns the request. Returns nil and forgets the command if its caller no longer
    /// waits. In that case nothing has happened.
    private func prepare(_ id: UInt64, _ state: inout State) -> ForwardRequest? {
        guard let waiting = state.waiting[id], let proposal = waiting.unsent, !waiting.call.isSettled,
            let kind = proposal.isNote ? .session : ForwardRequest.Kind(proposal.kind)
        else {
            _ = state.take(id)
            return nil
        }
        state.waiting[id]?.unsent = nil
        var request = ForwardRequest(
            sender: settings.id, id: id, kind: kind, onlyInTerm: proposal.term,
            timeout: waiting.forward.deadline.map { $0 - loop.now }, caller: waiting.forward.caller,
            payload: proposal.payload)
        request.trace = waiting.call.trace?.span
        return request
    }

    private func sendEarly() {
        let (link, requests) = state.withLock { state -> ((any PeerLink)?, [ForwardRequest]) in
            guard state.isOpen, let link = state.link else { return (nil, []) }
            defer { state.early = [] }
            return (link, state.early.compactMap { prepare($0, &state) })
        }
        for request in requests { link?.send(.forward(request)) }
    }

    /// Forgets commands whose callers no longer wait. Returns the remaining load.
    func dropSettled() -> Load {
        state.withLock { state in
            for (id, waiting) in state.waiting where waiting.call.isSettled { _ = state.take(id) }
            return state.load
        }
    }

    /// Closes the link once everything that was sent has been answered.
    func retire() {
        let (link, isDone) = state.withLock { state in
            state.isRetired = true
            return (state.link, state.isDone)
        }
        if isDone { link?.close() }
    }

    /// Closes the link at once.
    func close(_ reason: String) {
        let link = state.withLock { $0.link }
        end(reason)
        link?.close()
    }

    // MARK: From the transport

    func linkOpened(_ incarnation: Incarnation) {
        state.withLock { $0.isOpen = true }
        sendEarly()
    }

    func linkReceived(_ reply: PeerReply) {
        guard case .forward(let reply) = reply else { return }
        let (answered, link) = state.withLock { state in
            state.silentSince = loop.now
            return (state.take(reply.id), state.isDone ? state.link : nil)
        }
        if let answered { settle(answered, reply.result) }
        link?.close()
    }

    private func settle(_ answered: Waiting, _ result: Result<[UInt8], RaftError>) {
        if let trace = answered.call.trace {
            let now = loop.now
            settings.tracer?.record(
                TracedStep(
                    name: .forward, parent: trace.span, node: settings.id, peer: leader.id, began: trace.since,
                    ended: now), now: now)
        }
        switch result {
        case .failure(let error): answered.call.fail(error)
        case .success(let bytes):
            do { try answered.forward.succeed(bytes) } catch {
                answered.call.fail(
                    RaftError(
                        .outcomeUnknown,
                        "node \(leader.id) has applied the command, but this node cannot decode the result of \(bytes.count) bytes: \(error)",
                        outcome: .unknown))
            }
        }
    }

    func linkClosed(_ reason: LinkFailure) { end(reason.reason) }

    private func end(_ reason: String) {
        let ended = state.withLock { state in
            state.isClosed = true
            state.link = nil
            state.early = []
            state.load = Load()
            defer { state.waiting = [:] }
            return state.waiting.sorted { $0.key < $1.key }
        }
        for (_, waiting) in ended {
            guard waiting.unsent == nil else {
                waiting.call.fail(unreachable(reason))
                continue
            }
            settings.reached(.forwardOutcomeLost)
            waiting.call.fail(
                RaftError(
                    .outcomeUnknown,
                    "the command was forwarded to node \(leader.id), but the link closed before the reply: \(reason). The command may be applied, now or later",
                    outcome: .unknown))
        }
    }

    private func unreachable(_ reason: String) -> RaftError {
        guard !state.withLock({ $0.isRetired }) else {
            return RaftError(.notLeader, "node \(settings.id) cannot reach node \(leader.id): \(reason); try again")
        }
        return RaftError(
            .notLeader,
            "node \(settings.id) cannot reach the leader, node \(leader.id): \(reason); send the command to it\(leader.clientAddress.map { " at \($0)" } ?? "")",
            leader: leader)
    }
}

extension ForwardRequest.Kind {
    /// Nil for kinds that a node proposes only on its own.
    init?(_ kind: EntryKind) {
        switch kind {
        case .command: self = .command
        case .sessionCommand: self = .sessionCommand
        case .session: self = .session
        case .blank, .configuration: return nil
        }
    }
}
