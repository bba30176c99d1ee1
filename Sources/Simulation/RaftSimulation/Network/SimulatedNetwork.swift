package import Raft

/// The behaviour of the network in a run.
package struct NetworkProfile: Sendable {
    /// The delay of a message in one direction, in nanoseconds.
    package var delay: ClosedRange<Int64> = 50_000...2_000_000
    /// How many messages in 1000 are lost.
    package var lossPerMille = 0
    /// How many messages in 1000 arrive twice.
    package var duplicatePerMille = 0
    /// How many messages in 1000 are additionally delayed by ``strayDelay``. Of second copies, half are.
    package var strayPerMille = 0
    package var strayDelay: ClosedRange<Int64> = 200_000_000...2_400_000_000
    /// Whether messages in one direction arrive in the order in which they were sent.
    package var isOrdered = true
    /// Whether replies may still arrive for a while after their link was closed, as in a race between the two.
    package var letsRepliesSlip = false
    /// The time after which links break that are cut off, in nanoseconds.
    package var keepalive: Int64 = 400_000_000

    package init() {}
}

/// The network between simulated nodes. It can delay, lose, duplicate and reorder messages, and cut connections.
package final class SimulatedNetwork: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    package typealias Pair = NodePair

    let scheduler: Scheduler
    package var profile: NetworkProfile
    /// Where the nodes are.
    package var layout = ClusterLayout()
    /// The additional time of a message in each direction, in nanoseconds. Scenarios set it in place of a layout.
    package var distances: [Pair: Int64] = [:]
    /// For each connection between two zones, when everything that was sent on it has left a link of limited speed.
    private var busyUntil: [Pair: Int64] = [:]
    private var random: RandomSource
    /// For broken and refused connections only.
    private var breaks: RandomSource
    @exclusivity(unchecked) private var receivers: [NodeID: (receiver: any PeerReceiver, lifetime: ProcessLifetime)] =
        [:]
    private var links: [SimulatedLink] = []
    /// The directions that lose all messages: those of ``setCut(_:)`` and those of ``setLastingCut(_:)``.
    package private(set) var cut: Set<Pair> = []
    private var passingCut: Set<Pair> = []
    private var lastingCut: Set<Pair> = []
    package var narrowLinks = NarrowLinks()
    /// Whether cuts may reset and refuse connections, as firewalls do, and whether the current cut does.
    var mayRefuse = false
    private var cutsRefuse = false
    /// The time until which connections to a running node are refused.
    private var denied: [NodeID: Int64] = [:]
    /// The nodes whose machines are off.
    private var unreachable: Set<NodeID> = []
    /// Whether a node learns the incarnation of a peer when it connects. If not, leaders record no incarnations, and
    /// logs contain only the entries of callers.
    package var revealsIncarnations = true
    /// The arrival time of the newest message in each direction.
    @exclusivity(unchecked) private var newest: [Pair: Int64] = [:]
    /// The time when each clogged direction works again.
    @exclusivity(unchecked) private var clogged: [Pair: Int64] = [:]
    /// The number of requests that were sent so far.
    package private(set) var requestCount = 0
    /// The number of pieces of snapshots that have arrived so far.
    private(set) var snapshotPieceCount = 0
    /// Called for every request and its destination.
    package var onRequest: (PeerRequest, NodeID) -> Void = { _, _ in }
    /// Called for every reply, its sender, and its destination.
    package var onReply: (PeerReply, NodeID, NodeID) -> Void = { _, _, _ in }
    /// Called for every message. If it returns false, the message is held until the closure is called.
    package var gate: ((Traffic, _ pass: @escaping () -> Void) -> Bool)?
    /// Called for every message that arrives, with the sending and the receiving process.
    package var onArrival: (ProcessLifetime, ProcessLifetime) -> Void = { _, _ in }
    /// Called for every request that arrives, before its receiver gets it.
    var onRequestArrival: (PeerRequest, NodeID) -> Void = { _, _ in }
    /// Called for every reply that arrives, with its sender, its destination, and whether its link is still open.
    package var onReplyArrival: (PeerReply, NodeID, NodeID, _ isOnOpenLink: Bool) -> Void = { _, _, _, _ in }
    var onMark: (Mark) -> Void = { _ in }

    package init(scheduler: Scheduler, profile: NetworkProfile, seed: UInt64) {
        self.scheduler = scheduler
        self.profile = profile
        random = RandomSource(seed: seed)
        breaks = RandomSource(seed: seed ^ 0xB4EA)
    }

    package func transport(for lifetime: ProcessLifetime) -> any Transport {
        SimulatedTransport(network: self, lifetime: lifetime)
    }

    // MARK: Faults

    package func setCut(_ pairs: Set<Pair>) {
        passingCut = pairs
        applyCut(passingCut.union(lastingCut))
    }

    /// For ``LastingFaults``, whose cuts come and go whatever other faults do.
    package func setLastingCut(_ pairs: Set<Pair>) {
        guard pairs != lastingCut else { return }
        lastingCut = pairs
        applyCut(passingCut.union(lastingCut))
    }

    private func applyCut(_ pairs: Set<Pair>) {
        cut = pairs
        cutsRefuse = !pairs.isEmpty && mayRefuse && breaks.next() % 4 == 0
        if cutsRefuse {
            for pair in pairs.sorted() {
                guard let (_, lifetime) = receivers[pair.to] else { continue }
                tellBreak(of: pair.from, to: lifetime)
            }
        }
        scheduler.schedule(after: profile.keepalive) { [self] in
            for link in links where isCut(link.from.node, link.to) {
                sever(link, "no answer from node \(link.to)")
            }
        }
    }

    /// Delays all messages that are sent in these directions until the time is over. They then arrive all at once.
    func clog(_ pairs: [Pair], nanoseconds: Int64) {
        for pair in pairs { clogged[pair] = max(clogged[pair] ?? 0, scheduler.nanoseconds + nanoseconds) }
    }

    /// Closes every link from and to a node. New ones can be opened at once.
    package func closeLinks(of node: NodeID) {
        for link in links where link.from.node == node || link.to == node {
            sever(link, "connection closed by node \(node)")
        }
    }

    func unclog() { (clogged, busyUntil) = ([:], [:]) }

    /// Whether messages that are sent now arrive, in both directions.
    func carries(_ a: NodeID, _ b: NodeID) -> Bool {
        !isCut(a, b)
            && [Pair(from: a, to: b), Pair(from: b, to: a)].allSatisfy {
                clogged[$0] ?? 0 < scheduler.nanoseconds && narrowLinks.carries($0)
            }
    }

    /// Whether a small request that is sent now gets its reply.
    package func reaches(_ from: NodeID, _ to: NodeID) -> Bool {
        !isCut(from, to) && !narrowLinks.isStalled(Pair(from: from, to: to))
    }

    /// Releases all observers at the end of the run.
    func forget() {
        (onRequest, onReply, onArrival) = ({ _, _ in }, { _, _, _ in }, { _, _ in })
        (onRequestArrival, onMark, gate) = ({ _, _ in }, { _ in }, nil)
        onReplyArrival = { _, _, _, _ in }
    }

    private func isCut(_ a: NodeID, _ b: NodeID) -> Bool {
        cut.contains(Pair(from: a, to: b)) || cut.contains(Pair(from: b, to: a))
    }

    /// How a process has ended, as seen by its peers.
    enum End {
        /// It closed its connections.
        case stopped
        /// It was killed, and the operating system closed its connections.
        case killed
        /// Its machine is off. Connections are neither closed nor refused.
        case machineLost
    }

    /// Removes a process that has ended. Its links break at the other end.
    func remove(_ lifetime: ProcessLifetime, _ end: End = .stopped) {
        if receivers[lifetime.node]?.lifetime === lifetime {
            receivers[lifetime.node] = nil
            if end == .machineLost { unreachable.insert(lifetime.node) }
        }
        if end == .killed {
            var told: [ProcessLifetime] = []
            for link in links where link.from === lifetime {
                guard let other = link.toLifetime, !told.contains(where: { $0 === other }) else { continue }
                told.append(other)
                tellBreak(of: lifetime.node, to: other)
            }
        }
        for link in links where link.from === lifetime || link.toLifetime === lifetime {
            scheduler.schedule(after: delay(between: lifetime.node, link.from.node)) { [self] in
                sever(link, "connection reset by node \(link.to)")
            }
        }
    }

    /// Tells a process that a connection from `peer` has ended, if that is visible to it.
    private func tellBreak(of peer: NodeID, to lifetime: ProcessLifetime) {
        guard cutsRefuse || !isCut(peer, lifetime.node) else { return }
        let pause = draw(profile.delay, &breaks) + distance(peer, lifetime.node)
        scheduler.schedule(after: pause, lifetime: lifetime) { [self] in
            guard let receiver = receivers[lifetime.node], receiver.lifetime === lifetime else { return }
            receiver.receiver.connectionBroke(from: peer)
        }
    }

    /// Breaks all connections of a node after a loss. New ones can be opened at once. Sometimes a device in between
    /// refuses them for a while, although the node runs.
    private func breakConnections(of node: NodeID) {
        if breaks.next() % 64 == 0 {
            denied[node] = scheduler.nanoseconds + draw(profile.delay, &breaks) + 2 * profile.delay.upperBound
        }
        for (_, lifetime) in receivers.values.sorted(by: { $0.lifetime.node < $1.lifetime.node })
        where lifetime.node != node {
            tellBreak(of: node, to: lifetime)
        }
    }

    /// Simulates an attempt to connect. Calls `refused` if the connection is refused.
    func probe(_ peer: NodeID, from lifetime: ProcessLifetime, refused: @escaping @Sendable () -> Void) {
        let pause = 2 * (draw(profile.delay, &breaks) + distance(lifetime.node, peer))
        let isDenied = denied[peer].map { $0 > scheduler.nanoseconds } ?? false
        scheduler.schedule(after: pause, lifetime: lifetime) { [self] in
            guard !unreachable.contains(peer) else { return }
            if isCut(lifetime.node, peer) {
                guard cutsRefuse else { return }
            } else {
                guard receivers[peer] == nil || isDenied else { return }
            }
            if receivers[peer] != nil { onMark(.refusedForTheLiving) }
            refused()
        }
    }

    private func sever(_ link: SimulatedLink, _ reason: String, isRemoval: Bool = false) {
        links.removeAll { $0 === link }
        onMark(link.toLifetime == nil ? .linkRefused : .linkBroken)
        link.closed(reason, isRemoval: isRemoval)
    }

    // MARK: For transports

    func add(_ receiver: any PeerReceiver, _ lifetime: ProcessLifetime) {
        receivers[lifetime.node] = (receiver, lifetime)
        unreachable.remove(lifetime.node)
    }

    /// Opens a link. Every address leads to the requested node, except those that begin with `nowhere`.
    func open(_ link: SimulatedLink, at address: String) {
        links.append(link)
        let pause = delay(between: link.from.node, link.to)
        scheduler.schedule(after: pause, lifetime: link.from) { [self] in
            guard !address.hasPrefix("nowhere") else { return sever(link, "no node listens at \(address)") }
            guard !isCut(link.from.node, link.to) else {
                scheduler.schedule(after: profile.keepalive, lifetime: link.from) { [self] in
                    if !link.isOpen { sever(link, "node \(link.to) does not answer") }
                }
                return
            }
            guard let peer = receivers[link.to], let own = receivers[link.from.node] else {
                return sever(link, "connection refused by node \(link.to)")
            }
            let hello = own.receiver.hello
            link.hello = hello
            switch peer.receiver.admit(hello) {
            case .accepted: break
            case .refused(let reason):
                // As with TLS, the hello and its refusal name the generations that each end has superseded.
                if let caller = own.receiver.peerHooks, let callee = peer.receiver.peerHooks {
                    callee.meet(link.from.node, caller.generation())
                    caller.meet(link.to, callee.generation())
                }
                return sever(link, reason)
            case .removed(let reason): return sever(link, reason, isRemoval: true)
            }
            switch own.receiver.admit(peer.receiver.hello) {
            case .accepted: break
            case .refused(let reason), .removed(let reason): return sever(link, reason)
            }
            link.toLifetime = peer.lifetime
            var answer = peer.receiver.hello
            if !revealsIncarnations { answer.incarnation = Incarnation(rawValue: 0) }
            link.opened(to: answer)
        }
    }

    func close(_ link: SimulatedLink) { links.removeAll { $0 === link } }

    func send(_ request: PeerRequest, on link: SimulatedLink) {
        onRequest(request, link.to)
        requestCount += 1
        guard let peer = link.toLifetime else { return }
        let isCall = if case .forward = request { true } else { false }
        pass(Traffic(request, to: link.to)) { [self] in
            guard fits(request, on: link) else { return }
            deliver(
                request.contentBytes, from: link.from.node, to: link.to, lifetime: peer, callOn: isCall ? link : nil
            ) { [self] in
                guard let (receiver, lifetime) = receivers[link.to], lifetime === peer else { return }
                // The TLS transport, too, admits the sender again with each request: the members may have changed.
                if let hello = link.hello, receiver.admit(hello) != .accepted {
                    return sever(link, "the members have changed since the connection was opened")
                }
                onArrival(link.from, lifetime)
                onRequestArrival(request, link.to)
                if case .snapshot = request { snapshotPieceCount += 1 }
                receiver.receive(request, reply: SimulatedReply(network: self, link: link, lifetime: lifetime))
            }
        }
    }

    /// Whether a request passes the narrow links. Replies are always small enough.
    private func fits(_ request: PeerRequest, on link: SimulatedLink) -> Bool {
        guard let connection = link.connection else { return true }
        let fate = narrowLinks.send(request.contentBytes, on: connection)
        if fate == .stalls {
            scheduler.schedule(after: NarrowLinks.stallTimeout) { [self] in
                narrowLinks.replace(connection)
                for link in links where link.connection == connection { sever(link, "no answer from node \(link.to)") }
            }
        }
        return fate == .passes
    }

    func reply(_ reply: PeerReply, on link: SimulatedLink) {
        onReply(reply, link.to, link.from.node)
        let isCall = if case .forward = reply { true } else { false }
        pass(Traffic(reply, from: link.to, to: link.from.node)) { [self] in
            deliver(0, from: link.to, to: link.from.node, lifetime: link.from, callOn: isCall ? link : nil) { [self] in
                if let peer = link.toLifetime, link.hears { onArrival(peer, link.from) }
                if link.hears { onReplyArrival(reply, link.to, link.from.node, link.isOpen) }
                link.received(reply)
            }
        }
    }

    private func pass(_ traffic: @autoclosure () -> Traffic, _ body: @escaping () -> Void) {
        if gate?(traffic(), body) ?? true { body() }
    }

    /// - Parameters:
    ///   - bytes: The size of the data in the message.
    ///   - link: The link, for a forwarded call or its reply. Such a message arrives once, or the link breaks.
    private func deliver(
        _ bytes: Int, from: NodeID, to: NodeID, lifetime: ProcessLifetime, callOn link: SimulatedLink?,
        _ arrive: @escaping () -> Void
    ) {
        let pair = Pair(from: from, to: to)
        let body = { [self] in if cut.contains(pair) { lost(link) } else { arrive() } }
        let isDistant = distance(from, to) > 0
        let loss = isDistant ? max(profile.lossPerMille, layout.lossPerMille) : profile.lossPerMille
        let sending = isDistant ? sendingTime(of: bytes, pair) : 0
        guard let sending, !cut.contains(pair), !chance(loss) else {
            lost(link)
            if !cut.contains(pair), breaks.next() % 4 == 0 { breakConnections(of: from) }
            return onMark(.messageLost)
        }
        let isTwice = chance(profile.duplicatePerMille) && link == nil
        if isTwice { onMark(.messageRepeated) }
        for copy in 0..<(isTwice ? 2 : 1) {
            var arrival = scheduler.nanoseconds + delay(between: from, to) + sending
            if profile.strayPerMille > 0, chance(copy == 0 ? profile.strayPerMille : 500), link == nil {
                onMark(.messageVeryLate)
                arrival += draw(profile.strayDelay)
                scheduler.schedule(after: arrival - scheduler.nanoseconds, lifetime: lifetime, body)
                continue
            }
            if let end = clogged[pair], end > arrival {
                onMark(.messageClogged)
                arrival = end
            }
            if profile.isOrdered { arrival = max(arrival, (newest[pair] ?? 0) + 1) }
            newest[pair] = max(newest[pair] ?? 0, arrival)
            scheduler.schedule(after: arrival - scheduler.nanoseconds, lifetime: lifetime, body)
        }
    }

    private func lost(_ call: SimulatedLink?) {
        guard let call else { return }
        scheduler.schedule(after: profile.keepalive) { [self] in
            if call.isOpen { sever(call, "no answer from node \(call.to)") }
        }
    }

    private func chance(_ perMille: Int) -> Bool { perMille > 0 && random.next() % 1000 < UInt64(perMille) }

    private func distance(_ a: NodeID, _ b: NodeID) -> Int64 {
        distances.isEmpty ? layout.delay(a, b) : distances[Pair(from: a, to: b)] ?? 0
    }

    private func delay(between a: NodeID, _ b: NodeID) -> Int64 {
        let distance = self.distance(a, b)
        return draw(profile.delay) + distance + (distance > 0 && layout.jitter > 0 ? draw(0...layout.jitter) : 0)
    }

    /// The time until a message has left a link of limited speed, behind all earlier ones in its direction. Returns nil if
    /// it would wait so long that the link drops it.
    private func sendingTime(of bytes: Int, _ pair: Pair) -> Int64? {
        guard layout.bytesPerSecond > 0 else { return 0 }
        let now = scheduler.nanoseconds
        let begin = max(busyUntil[pair] ?? 0, now)
        guard begin - now <= 500_000_000 else { return nil }
        // Each message has a header, too.
        let end = begin + Int64(bytes + 100) * 1_000_000_000 / Int64(layout.bytesPerSecond)
        busyUntil[pair] = end
        return end - now
    }

    private func draw(_ range: ClosedRange<Int64>) -> Int64 { draw(range, &random) }

    private func draw(_ range: ClosedRange<Int64>, _ random: inout RandomSource) -> Int64 {
        range.lowerBound + Int64(random.next() % UInt64(range.upperBound - range.lowerBound + 1))
    }
}

private final class SimulatedTransport: Transport, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private let network: SimulatedNetwork
    private let lifetime: ProcessLifetime

    init(network: SimulatedNetwork, lifetime: ProcessLifetime) {
        self.network = network
        self.lifetime = lifetime
    }

    func start(_ receiver: any PeerReceiver) throws { network.add(receiver, lifetime) }

    func connect(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink {
        let link = SimulatedLink(network: network, from: lifetime, to: peer, observer: observer)
        network.open(link, at: address)
        return link
    }

    func connectForSnapshot(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink {
        let link = SimulatedLink(network: network, from: lifetime, to: peer, observer: observer)
        link.isForSnapshots = true
        network.open(link, at: address)
        return link
    }

    func probe(_ peer: NodeID, at address: String, refused: @escaping @Sendable () -> Void) {
        network.probe(peer, from: lifetime, refused: refused)
    }

    func stop() { network.remove(lifetime) }
}

final class SimulatedLink: PeerLink, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    let from: ProcessLifetime
    let to: NodeID
    var toLifetime: ProcessLifetime?
    var isForSnapshots = false
    /// The hello of the node that opened the link.
    var hello: Hello?
    private(set) var isOpen = false
    /// Receives replies that arrive for a while after the link was closed.
    private var late: (any PeerLinkObserver)?
    private let network: SimulatedNetwork
    private var observer: (any PeerLinkObserver)?

    init(network: SimulatedNetwork, from: ProcessLifetime, to: NodeID, observer: any PeerLinkObserver) {
        self.network = network
        self.from = from
        self.to = to
        self.observer = observer
    }

    func opened(to peer: Hello) {
        isOpen = true
        var peer = peer
        // Some links behave like those of a program's own transport.
        peer.takesForwardedBatches = !peer.incarnation.rawValue.isMultiple(of: 4)
        observer?.linkOpened(to: peer)
    }

    /// Nil until the link has opened.
    var connection: NarrowLinks.Connection? {
        toLifetime.map { NarrowLinks.Connection(from: from, to: $0, isForSnapshots: isForSnapshots) }
    }

    var hears: Bool { isOpen || late != nil }

    func received(_ reply: PeerReply) { if isOpen { observer?.linkReceived(reply) } else { late?.linkReceived(reply) } }

    private func letSlip() {
        guard isOpen, network.profile.letsRepliesSlip else { return }
        late = observer
        // As long as any message can be in transit. A stray one may arrive when the same node is leader again.
        let profile = network.profile
        let time = profile.strayPerMille > 0 ? profile.strayDelay.upperBound : 100_000_000
        network.scheduler.schedule(after: time) { [self] in late = nil }
    }

    func closed(_ reason: String, isRemoval: Bool = false) {
        letSlip()
        isOpen = false
        let told = observer.take()
        if from.isAlive { told?.linkClosed(LinkFailure(reason, isRemoval: isRemoval)) }
    }

    func send(_ request: PeerRequest) { if isOpen { network.send(request, on: self) } }

    func close() {
        letSlip()
        isOpen = false
        observer = nil
        network.close(self)
    }
}

private final class SimulatedReply: ReplyPath, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private let network: SimulatedNetwork
    private let link: SimulatedLink
    private let lifetime: ProcessLifetime

    init(network: SimulatedNetwork, link: SimulatedLink, lifetime: ProcessLifetime) {
        self.network = network
        self.link = link
        self.lifetime = lifetime
    }

    var isReusable: Bool { true }
    func send(_ reply: PeerReply) { if lifetime.isAlive { network.reply(reply, on: link) } }
}
