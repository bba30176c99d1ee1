import Raft
import RaftSimulation

/// Transports in memory with at most one bug. They also take the liberties that `Transport` allows.
final class BrokenNetwork: Sendable {
    let loop = ThreadLoop(name: "broken")
    fileprivate let bug: Bug?
    fileprivate let nodes = Locked<[NodeID: any PeerReceiver]>([:])
    fileprivate let links = Locked<[Link]>([])

    init(_ bug: Bug?) { self.bug = bug }

    func place() -> TransportConformance.Place {
        .init(silence: { self.silence() }, open: { (BrokenTransport(self, $0), "\($0)") })
    }

    private func silence() {
        for link in links.withLock({ $0 }) { link.state.withLock { $0.isSilent = true } }
    }

    fileprivate func later(_ work: @escaping @Sendable () -> Void) { loop.post(Block(work)) }
}

private final class BrokenTransport: Transport {
    private let network: BrokenNetwork
    private let id: NodeID

    init(_ network: BrokenNetwork, _ id: NodeID) {
        self.network = network
        self.id = id
    }

    func start(_ receiver: any PeerReceiver) { network.nodes.withLock { $0[id] = receiver } }

    func connect(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink {
        let link = Link(network, from: id, to: NodeID(UInt64(address) ?? 0), observer)
        network.links.withLock { links in
            let meetsSilence = links.contains { $0.state.withLock { $0.isSilent } }
            link.state.withLock { $0.isSilent = meetsSilence && network.bug == .reusesSilentConnection }
            links.append(link)
        }
        if network.bug == .closesDuringConnect, link.to != peer { link.fail(LinkFailure("unknown")) }
        if network.bug != .losesEarlyForwards { network.later { link.open(expecting: peer) } }
        return link
    }

    func probe(_ peer: NodeID, at address: String, refused: @escaping @Sendable () -> Void) {
        if network.bug == .probesAlwaysFail || network.nodes.withLock({ $0[peer] == nil }) { network.later(refused) }
    }

    func stop() {
        network.nodes.withLock { $0[id] = nil }
        for link in network.links.withLock({ $0 }) {
            if link.from == id, network.bug != .sendsAfterStop { link.close() }
            if link.to == id, network.bug != .hidesBrokenLink { network.later { link.fail(LinkFailure("stopped")) } }
        }
    }
}

private final class Link: PeerLink {
    struct State {
        var observer: (any PeerLinkObserver)?
        /// The caller's hello. Nil unless the link is open.
        var hello: Hello?
        var isSilent = false
        var sentCount = 0
    }

    let from: NodeID
    let to: NodeID
    let state: Locked<State>
    private let network: BrokenNetwork
    private var bug: Bug? { network.bug }

    init(_ network: BrokenNetwork, from: NodeID, to: NodeID, _ observer: any PeerLinkObserver) {
        self.network = network
        self.from = from
        self.to = to
        state = Locked(State(observer: observer))
    }

    func open(expecting peer: NodeID) {
        guard let caller = network.nodes.withLock({ $0[from] }), let callee = network.nodes.withLock({ $0[to] }),
            to == peer || bug == .trustsAddress
        else { return fail(LinkFailure("node \(peer) is not there")) }
        var hello = caller.hello
        if bug == .losesFieldOfHello { hello.isRejoining = false }
        switch bug == .servesEverybody ? .accepted : callee.admit(hello) {
        case .accepted: break
        case .refused(let reason):
            return fail(LinkFailure(bug == .hidesReason ? "refused" : reason, isRemoval: bug == .claimsRemoval))
        case .removed(let reason): return fail(LinkFailure(reason, isRemoval: bug != .hidesRemoval))
        }
        guard bug == .callsEverybody || caller.admit(callee.hello) == .accepted else {
            return fail(LinkFailure("refused here"))
        }
        guard let observer = state.withLock({ $0.observer }) else { return }
        state.withLock { $0.hello = hello }
        switch bug {
        case .reportsOwnHello: observer.linkOpened(to: hello)
        case .neverReportsOpening: break
        case .opensTwice: for _ in 0..<2 { observer.linkOpened(to: callee.hello) }
        default: observer.linkOpened(callee.hello.incarnation)
        }
    }

    func fail(_ reason: LinkFailure) {
        let observer = state.withLock { exchange(&$0.observer, with: nil) }
        state.withLock { $0.hello = nil }
        for _ in 0..<(bug == .closesTwice ? 2 : 1) { observer?.linkClosed(reason) }
    }

    func close() {
        state.withLock { state in
            if bug != .reportsAfterClose { state.observer = nil }
            if bug != .sendsAfterClose { state.hello = nil }
        }
    }

    func send(_ request: PeerRequest) {
        let number = state.withLock { state in
            state.sentCount += 1
            return state.sentCount
        }
        var request = request
        switch (request, bug) {
        case (.heartbeat(var heartbeat), .losesFieldOfRequest):
            heartbeat.rests = false
            request = .heartbeat(heartbeat)
        case (.append(var append), .changesEntries):
            append.entries = append.entries.map { $0.prefix(maximumBytes: 1) }
            request = .append(append)
        case (.snapshot, .losesSnapshots): return
        // With this bug the link opens only now, so that the first request is always early.
        case (.forward, .losesEarlyForwards) where number == 1: return network.later { self.open(expecting: self.to) }
        case (.append(let append), .losesLargeRequests) where append.byteCount > 2 << 20: return
        case (.append, .queuesLittle) where number > 2: return
        default: break
        }
        let isForward = if case .forward = request { true } else { false }
        let delivery = Block { [self, request] in deliver(request) }
        // Every other request is overtaken by the next one.
        network.loop.after(.milliseconds(number % 2 * 3), Block { [network] in network.loop.post(delivery) })
        if !isForward || bug == .repeatsForwards { network.loop.after(.milliseconds(10), delivery) }
    }

    private func deliver(_ request: PeerRequest) {
        guard let hello = state.withLock({ $0.hello }), let callee = network.nodes.withLock({ $0[to] }) else { return }
        if state.withLock({ $0.isSilent }) {
            let isSnapshot = if case .snapshot = request { true } else { false }
            if bug == .keepsSilentLinks || (bug == .keepsSilentSnapshotLinks && isSnapshot) { return }
            return fail(LinkFailure("silent"))
        }
        guard bug == .admitsOnce || bug == .servesEverybody || callee.admit(hello) == .accepted,
            bug == .trustsSender || request.sender == from
        else { return fail(LinkFailure("no longer served")) }
        let link = bug == .repliesOnNewestLink ? network.links.withLock { $0.last } : nil
        callee.receive(request, reply: Path(network, link ?? self))
    }
}

/// Carries one reply.
private final class Path: ReplyPath {
    private let network: BrokenNetwork
    private let link: Link
    private let isUsed = Locked(false)

    init(_ network: BrokenNetwork, _ link: Link) {
        self.network = network
        self.link = link
    }

    var isReusable: Bool { network.bug == .claimsReusablePath }

    func send(_ reply: PeerReply) {
        if isUsed.withLock({ exchange(&$0, with: true) }) { return }
        var reply = reply
        switch (reply, network.bug) {
        case (.heartbeat(var heartbeat), .losesFieldOfReply):
            heartbeat.isBacklogged = false
            reply = .heartbeat(heartbeat)
        case (.forward(let output), .losesReplyToForward) where output.id == 50: return
        case (.forward(let output), .losesLargeReplies) where (try? output.result.get().count) ?? 0 > 2 << 20: return
        default: break
        }
        network.later { [link, reply] in link.state.withLock { $0.observer }?.linkReceived(reply) }
    }
}
