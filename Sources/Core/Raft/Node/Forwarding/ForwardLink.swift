internal import DequeModule

/// Forwards callers' writes to one leader, and returns their results. Each call ends with the reply of the leader, at
/// its deadline, or when the link closes.
/// A waiting write counts against the limits of both nodes.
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
    private struct State: Sendable {
        var link: (any PeerLink)?
        var isOpen = false
        var takesBatches = false
        var isClosed = false
        /// Whether the link closes once all replies have arrived. It then accepts no more commands.
        var isRetired = false
        var nextID: UInt64 = 1
        /// In the order of their ids. Replies come in nearly the same order, so most are removed at the front.
        var waiting: Deque<ForwardedProposal> = []
        var load = Load()
        /// The time of the last reply, or of the first command after the link was idle.
        var silentSince = Instant.zero

        /// The place of the proposal that has a command with this id.
        func place(of id: UInt64) -> Int? {
            var range = waiting.indices
            while !range.isEmpty {
                let middle = range.lowerBound + range.count / 2
                let ids = waiting[middle].ids
                if ids.contains(id) { return middle }
                range = id < ids.lowerBound ? range.lowerBound..<middle : middle + 1..<range.upperBound
            }
            return nil
        }

        mutating func take(at place: Int) -> ForwardedProposal {
            let taken = waiting.remove(at: place)
            load.count -= taken.ids.count
            load.bytes -= taken.byteCount
            return taken
        }

        mutating func takeAbandoned() -> [ForwardedProposal] {
            let places = waiting.indices.filter { waiting[$0].call.isAbandoned }
            return places.enumerated().map { takenCount, place in take(at: place - takenCount) }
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
            case send(any PeerLink, ForwardRequest, asBatch: Bool)
            case wait, refuse
        }
        let now = loop.now
        let next = state.withLock { state -> Next in
            guard !state.isClosed else { return .refuse }
            if state.waiting.isEmpty { state.silentSince = now }
            let forwarded = ForwardedProposal(proposal, call, firstID: state.nextID)
            state.nextID = forwarded.ids.upperBound
            state.load.add(Load(count: forwarded.ids.count, bytes: forwarded.byteCount))
            state.waiting.append(forwarded)
            guard state.isOpen, let link = state.link else { return .wait }
            guard let request = forwarded.takeRequest(from: settings.id, now: now) else { return .wait }
            return .send(link, request, asBatch: state.takesBatches)
        }
        switch next {
        case .send(let link, let request, let asBatch): send(request, on: link, asBatch: asBatch)
        case .refuse: proposal.call.fail(unreachable("the link was closed"))
        case .wait: break
        }
    }

    /// Sends the commands one by one if the transport cannot carry batches.
    private func send(_ request: ForwardRequest, on link: any PeerLink, asBatch: Bool) {
        if asBatch { return link.send(.forward(request)) }
        for position in 0..<request.commandCount { link.send(.forward(request.part(position..<position + 1))) }
    }

    /// Sends the commands that arrived before the link was open, unless their callers no longer wait.
    private func sendEarly() {
        guard let link = state.withLock({ $0.isOpen ? $0.link : nil }) else { return }
        _ = dropSettled()
        let now = loop.now
        let (requests, takesBatches) = state.withLock { state in
            (state.waiting.compactMap { $0.takeRequest(from: settings.id, now: now) }, state.takesBatches)
        }
        for request in requests { send(request, on: link, asBatch: takesBatches) }
    }

    /// Forgets commands whose callers no longer wait. Returns the remaining load.
    func dropSettled() -> Load {
        let (abandoned, load) = state.withLock { ($0.takeAbandoned(), $0.load) }
        for proposal in abandoned {
            proposal.settle(
                leader: leader.id,
                otherwise: RaftError(.deadlineExceeded, "there was no result within the timeout", outcome: .unknown))
        }
        return load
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

    func linkOpened(to peer: Hello) {
        state.withLock { $0.takesBatches = peer.takesForwardedBatches }
        linkOpened(peer.incarnation)
    }

    func linkReceived(_ reply: PeerReply) {
        guard case .forward(let reply) = reply else { return }
        let (answered, link) = state.withLock { state in
            state.silentSince = loop.now
            var answered: ForwardedProposal?
            if let place = state.place(of: reply.id) {
                state.waiting[place].note(reply)
                if state.waiting[place].isAnswered { answered = state.take(at: place) }
            }
            return (answered, state.isDone ? state.link : nil)
        }
        if let answered {
            if let trace = answered.call.trace { record(trace) }
            answered.settle(leader: leader.id, otherwise: Self.outcomeLost(at: leader.id, "a reply is missing"))
        }
        link?.close()
    }

    private func record(_ trace: TracedCall) {
        let now = loop.now
        let step = TracedStep(
            name: .forward, parent: trace.span, node: settings.id, peer: leader.id, began: trace.since, ended: now)
        settings.tracer?.record(step, now: now)
    }

    func linkClosed(_ reason: LinkFailure) { end(reason.reason) }

    private func end(_ reason: String) {
        let ended = state.withLock { state in
            state.isClosed = true
            state.link = nil
            state.load = Load()
            return exchange(&state.waiting, with: [])
        }
        for proposal in ended {
            guard proposal.isSent else {
                proposal.call.fail(unreachable(reason))
                continue
            }
            settings.reached(.forwardOutcomeLost)
            proposal.settle(leader: leader.id, otherwise: Self.outcomeLost(at: leader.id, reason))
        }
    }

    private static func outcomeLost(at leader: NodeID, _ reason: String) -> RaftError {
        RaftError(
            .outcomeUnknown,
            "the command was forwarded to node \(leader), but the link closed before the reply: \(reason). The command may be applied, now or later",
            outcome: .unknown)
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
