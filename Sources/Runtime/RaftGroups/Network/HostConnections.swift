internal import DequeModule
internal import Logging
internal import Raft

/// What a ``HostConnections`` needs of its host.
protocol HostConnectionsOwner: AnyObject {
    /// The transport of the replica that this one calls, or the reason why there is none.
    func transport(for hello: Hello) -> Result<ReplicaTransport, LinkEnd>
    /// Another host says that a group with the name of this transport's is deleted.
    func heardDeleted(_ transport: ReplicaTransport)
    /// Whether the group was recovered without the replica that calls.
    func isSuperseded(_ hello: Hello) -> Bool
    /// Another host says that of the replica of this transport.
    func heardSuperseded(_ transport: ReplicaTransport)
    /// A link of this transport has opened, and has sent nothing yet.
    func met(_ hello: Hello, on transport: ReplicaTransport)
    /// Takes a beat, and returns false if its host runs on an old copy of its directory.
    func heard(_ beat: HostBeat, from host: NodeID) -> Bool
    /// Hears of a host of another generation, and returns true if this one has changed its own.
    ///
    /// - Parameter mayJoin: whether the operator has named that host, or none, and has allowed it if that is of a drill.
    func heard(of other: HostGeneration, from host: NodeID, mayJoin: Bool) -> Bool
    func serve(_ request: GroupRequest, _ group: String, answer: @escaping HostConnections.Answer)
}

extension LinkEnd: Error {}

/// Keeps one connection to each other host, and carries the links of all groups and the hosts' own questions on them.
final class HostConnections: @unchecked Sendable {
    // @unchecked: belongs to the host's loop.
    typealias Answer = @Sendable (Result<GroupReport, RaftError>) -> Void

    /// Another host.
    final class Peer: @unchecked Sendable {
        // @unchecked: belongs to the host's loop.
        let id: NodeID
        var address: String
        var connection: HostConnection?
        /// Why the last connection has failed; nil once one is open.
        var failure: String?
        var dialsAt = Instant.zero
        var beat: HostBeat?
        /// The links that wait for a connection.
        var parked: [UInt64: Link] = [:]
        /// Those who wait for the current probe; nil without one.
        var probes: [@Sendable () -> Void]?
        var hasRefusedProbe = false
        /// Until when it gets no leaderships, after it has stalled or failed to take one.
        var avoidedUntil = Instant.zero
        /// For how many beats only one of the two hosts has been able to call the other.
        var oneWayCount = 0
        var times = BeatTimes()

        init(_ id: NodeID, at address: String) {
            self.id = id
            self.address = address
        }

        var isReachable: Bool { connection.map { $0.isOpen && !$0.isSilent } ?? false }
    }
    struct Question {
        let host: NodeID
        let deadline: Instant
        /// Nil once it is sent.
        var message: HostMessage?
        let answer: Answer
    }

    static let maximumTransferCount = 2

    let me: NodeID
    let loop: any Loop
    let logger: Logger
    /// Nil once the host has stopped.
    weak var owner: (any HostConnectionsOwner)?
    var beat: HostBeat
    /// See `Configuration.joinsDrill`.
    var joinsDrill = false
    private(set) var beatCount = 0
    private(set) var peers: [NodeID: Peer] = [:]
    /// Whether a piece has arrived since the host last reset this.
    var hasReceivedSnapshot = false
    var accepted: [HostConnection] = []
    var questions: [UInt64: Question] = [:]
    private let network: any HostNetwork
    private(set) var timers: HostTimers
    var timing: ClusterTiming { timers.timing }
    private(set) var throttle = Throttle()
    private var tickedAt: Instant?
    /// Whether this process has not run for an election timeout before this beat.
    private(set) var hasPaused = false
    /// The addresses that the operator has given. Others are learned from the hosts and from configurations.
    private(set) var listed: [NodeID: String]
    private var lastID: UInt64 = 0
    /// How often a host has become reachable.
    private(set) var openedCount = 0
    private var transfers: [Link] = []
    private var waitingTransfers: Deque<Link> = []

    init(
        _ me: NodeID, hosts: [NodeID: String], zone: String?, timers: HostTimers, _ network: any HostNetwork,
        on loop: any Loop, logger: Logger
    ) {
        self.me = me
        self.timers = timers
        self.network = network
        self.loop = loop
        self.logger = logger
        listed = [:]
        beat = HostBeat(address: hosts[me] ?? "", zone: zone)
        list(hosts)
    }

    /// Adds hosts that the operator has given. Call it before the start.
    func list(_ hosts: [NodeID: String]) {
        for (id, address) in hosts where listed[id] == nil {
            listed[id] = address
            if id != me { peers[id] = Peer(id, at: address) }
        }
    }

    /// Replaces all given addresses, including this host's own. Call it before the start.
    func replaceList(by hosts: [NodeID: String]) {
        listed = [:]
        peers = [:]
        beat.address = hosts[me] ?? beat.address
        list(hosts)
    }

    var sortedPeers: [Peer] { peers.values.sorted { $0.id < $1.id } }

    func start(_ owner: any HostConnectionsOwner) {
        self.owner = owner
        network.start { [self] host, channel in
            let connection = HostConnection(to: host, isDialled: false, self, channel)
            if self.owner == nil || host == me {
                loop.post(Block { connection.close("host \(self.me) has stopped, or has called itself") })
            } else {
                accepted.append(connection)
            }
            return connection
        }
    }

    func stop() {
        owner = nil
        throttle.removeAll()
        for connection in sortedPeers.compactMap(\.connection) + accepted { connection.close("host \(me) has stopped") }
        failQuestions("host \(me) has stopped") { _ in true }
    }

    /// Called once per heartbeat interval.
    ///
    /// - Parameter hasElections: whether groups wait for their turn to campaign.
    func tick(hasElections: Bool = false) {
        beatCount += 1
        let now = loop.now
        beat.unreachable = sortedPeers.filter { !$0.isReachable }.map(\.id)
        beat.roundTrips = peers.filter(\.value.isReachable).mapValues { $0.times.shortest.value ?? .zero }
        beginTransfers()
        pace(hasElections: hasElections, now: now)
        for peer in sortedPeers {
            if peer.connection == nil, now >= peer.dialsAt { dial(peer) }
            sendBeat(to: peer)
            peer.oneWayCount = peer.isReachable != isCalled(by: peer.id) ? peer.oneWayCount + 1 : 0
        }
        let timing = timing
        // In beats too, because after a pause of this process the answers still wait in its sockets.
        let beatLimit = Int(timing.electionTimeout.lowerBound / timing.heartbeatInterval) - 1
        for connection in sortedPeers.compactMap(\.connection) + accepted
        where connection.isOpen && !connection.isSilent && now - connection.heardAt >= timing.electionTimeout.lowerBound
            && beatCount - connection.heardAtBeat >= beatLimit
        {
            connection.isSilent = true
            for link in connection.sortedLinks where link.rests {
                throttled(.waking) {
                    if connection.isSilent, !link.isEnded {
                        link.transport.receiver?.connectionBroke(from: connection.host)
                    }
                }
            }
        }
        while let block = throttle.next() { block.activate() }
        failQuestions("it does not answer") { $0.deadline <= now || peers[$0.host]?.connection?.isSilent == true }
    }

    private func sendBeat(to peer: Peer) {
        guard let connection = peer.connection, connection.isOpen else { return }
        peer.times.sent(isSilent: connection.isSilent, now: loop.now)
        connection.send(atOnce: beat)
    }

    /// Adapts the timers and the throttle to how long the beats take.
    private func pace(hasElections: Bool, now: Instant) {
        let times = peers.values.filter(\.isReachable).map(\.times)
        if let last = exchange(&tickedAt, with: now) {
            hasPaused = now - last > timing.electionTimeout.lowerBound
            timers.note(pause: now - last - timing.heartbeatInterval, now: now)
        }
        if beatCount % 5 == 0 { timers.note(roundTrips: times.compactMap(\.roundTrip), now: now) }
        let limit = timing.heartbeatInterval * 3 / 2
        throttle.tick(isCongested: times.contains { $0.delay(now: now) > limit }, hasElections: hasElections)
    }

    /// Does work that many groups may need at once: now, or in a later beat.
    func throttled(_ work: Throttle.Work, _ body: @escaping @Sendable () -> Void) {
        throttle.admit(work, Block(body))?.activate()
    }

    // MARK: Hosts

    @discardableResult
    func learn(_ host: NodeID, at address: String) -> Peer {
        let peer = peers[host] ?? Peer(host, at: address)
        peers[host] = peer
        // What the host itself has said is newer than a configuration.
        if listed[host] == nil { peer.address = peer.beat?.address ?? address }
        return peer
    }

    func isCalled(by host: NodeID) -> Bool { accepted.contains { $0.host == host && !$0.isSilent } }

    /// The first beats of the connected hosts with which this one does not talk.
    var foreignBeats: [NodeID: HostBeat] {
        var beats: [NodeID: HostBeat] = [:]
        for connection in sortedPeers.compactMap(\.connection) + accepted {
            if let beat = connection.foreignBeat { beats[connection.host] = beat }
        }
        return beats
    }

    /// Stops calling a host, until it calls or a group needs it.
    func forget(_ host: NodeID) {
        guard let peer = peers[host] else { return }
        peer.connection?.close("it is forgotten")
        peers[host] = nil
        for link in peer.parked.values.sorted(by: { $0.id < $1.id }) {
            link.end(LinkEnd("it is forgotten"), tellsOtherEnd: false)
        }
    }

    func dial(_ peer: Peer) {
        guard peer.connection == nil, owner != nil else { return }
        let connection = HostConnection(to: peer.id, isDialled: true, self)
        peer.connection = connection
        network.dial(peer.id, at: peer.address, connection)
    }

    func opened(_ connection: HostConnection) {
        guard let peer = peers[connection.host] else { return }
        openedCount += 1
        if peer.failure.take() != nil { logger.notice("host \(peer.id) can be reached again") }
        peer.times.connected()
        sendBeat(to: peer)
        for link in peer.parked.values.sorted(by: { $0.id < $1.id }) {
            throttled(.openingLink) { [self] in
                if peers[link.host]?.parked[link.id] != nil, !connection.isEnded { begin(link) }
            }
        }
        for id in questions.keys.sorted() where questions[id]?.host == peer.id {
            if let message = questions[id]?.message.take() { connection.send(message) }
        }
    }

    func ended(_ connection: HostConnection, _ reason: String, isBroken: Bool) {
        accepted.removeAll { $0 === connection }
        if let peer = peers[connection.host], peer.connection === connection {
            // The host may have moved, or may not know its address behind a gateway. So both are tried in turns.
            // A drill keeps to its list, because a host that has joined it may announce an address of production.
            let announced = beat.generation.isDrill ? nil : peer.beat?.address
            let addresses = [listed[peer.id], announced].compactMap { $0 }
            let other = peer.failure == nil ? nil : addresses.first { $0 != peer.address }
            if let other { peer.address = other }
            if peer.failure != reason, other == nil, owner != nil {
                logger.warning("host \(peer.id) cannot be reached: \(reason)")
            }
            // Soon after a connection that has worked; otherwise the other host's own call ends the pause.
            peer.dialsAt = loop.now + (peer.failure == nil ? .zero : timing.heartbeatInterval * 5)
            (peer.connection, peer.failure) = (nil, reason)
            for link in peer.parked.values.sorted(by: { $0.id < $1.id }) where !isPatient(link) {
                link.end(LinkEnd(reason), tellsOtherEnd: false)
            }
            failQuestions(reason) { $0.host == peer.id }
        }
        for link in connection.sortedLinks {
            if isBroken, !connection.isDialled, !link.rests {
                link.transport.receiver?.connectionBroke(from: connection.host)
            }
            link.end(LinkEnd(reason), tellsOtherEnd: false)
        }
    }

    /// All groups whose leader was on a host ask at the same moment, and share one probe.
    func probe(_ host: NodeID, refused: @escaping @Sendable () -> Void) {
        guard let peer = peers[host] else { return }
        guard !peer.hasRefusedProbe else { return loop.post(Block(refused)) }
        guard peer.probes?.append(refused) == nil else { return }
        peer.probes = [refused]
        network.probe(host, at: peer.address) { [self] in
            guard let peer = peers[host], let waiting = peer.probes else { return }
            (peer.probes, peer.hasRefusedProbe) = ([], true)
            for refused in waiting { refused() }
        }
        loop.after(
            timing.heartbeatInterval * 2,
            Block { [self] in
                peers[host]?.probes = nil
                peers[host]?.hasRefusedProbe = false
            })
    }

    // MARK: Links that this host opens

    func connect(
        _ transport: ReplicaTransport, to host: NodeID, at address: String, _ observer: any PeerLinkObserver,
        isSnapshot: Bool
    ) -> Link {
        lastID += 1
        let link = Link(lastID, with: host, transport, observer: observer, isSnapshot: isSnapshot)
        transport.add(link)
        guard host != ClusterConfiguration.endMark else { return link }
        learn(host, at: address)
        if isSnapshot {
            waitingTransfers.append(link)
            beginTransfers()
        } else {
            begin(link)
        }
        return link
    }

    /// Thousands of replication streams would otherwise try a host that is down again and again.
    private func isPatient(_ link: Link) -> Bool { link.observer is any PatientLinkObserver }

    private func begin(_ link: Link) {
        guard let peer = peers[link.host] else { return }
        if let connection = peer.connection, connection.isOpen, let hello = link.transport.receiver?.hello {
            peer.parked[link.id] = nil
            link.connection = connection
            connection.links[link.id] = link
            link.emit(.open(link: link.id, hello))
        } else if let reason = link.transport.isStopped
            ? "this replica is ending" : isPatient(link) ? nil : peer.failure
        {
            loop.post(Block { link.end(LinkEnd(reason), tellsOtherEnd: false) })
        } else {
            peer.parked[link.id] = link
            if peer.failure == nil { dial(peer) }
        }
    }

    /// A transfer without progress goes on, but gives up its place. Its host then gets no further one.
    private func beginTransfers() {
        guard !waitingTransfers.isEmpty else { return }
        let overdue = loop.now - timing.electionTimeout.upperBound * 5
        let stuck = Set(
            transfers.filter { $0.advancedAt < overdue }.map(\.host)
                + peers.values.filter { $0.beat?.isStalled == true }.map(\.id))
        while transfers.count(where: { !stuck.contains($0.host) }) < Self.maximumTransferCount,
            let position = waitingTransfers.firstIndex(where: { !stuck.contains($0.host) })
        {
            let link = waitingTransfers.remove(at: position)
            link.advancedAt = loop.now
            transfers.append(link)
            begin(link)
        }
    }

    /// Whether a snapshot for this host waits for its turn.
    func isQueued(_ transport: ReplicaTransport, for host: NodeID) -> Bool {
        waitingTransfers.contains { $0.transport === transport && $0.host == host }
    }

    func forget(_ link: Link) {
        guard link.hello == nil else { return }
        peers[link.host]?.parked[link.id] = nil
        guard link.isSnapshot, link.host != ClusterConfiguration.endMark else { return }
        if let position = waitingTransfers.firstIndex(where: { $0 === link }) {
            waitingTransfers.remove(at: position)
        } else {
            transfers.removeAll { $0 === link }
            beginTransfers()
        }
    }

    // MARK: Questions

    /// - Parameter answer: called once, later, on the loop.
    func ask(_ host: NodeID, _ request: GroupRequest, _ group: String, answer: @escaping Answer) {
        guard host != me || owner == nil else { return askItself(request, group, answer) }
        guard let peer = peers[host],
            peer.isReachable || peer.failure == nil && peer.connection?.isOpen != true,
            owner != nil
        else {
            return loop.post(
                Block { [self] in
                    answer(.failure(unreachable(host, peers[host]?.failure ?? "it does not answer")))
                })
        }
        lastID += 1
        let message = HostMessage.ask(id: lastID, group: group, request)
        questions[lastID] = Question(
            host: host, deadline: loop.now + timing.electionTimeout.upperBound * 3,
            message: peer.isReachable ? nil : message, answer: answer)
        if peer.isReachable { peer.connection?.send(message) } else { dial(peer) }
    }

    /// With a deadline too, because the answer may wait for a disk.
    private func askItself(_ request: GroupRequest, _ group: String, _ answer: @escaping Answer) {
        lastID += 1
        questions[lastID] = Question(
            host: me, deadline: loop.now + timing.electionTimeout.upperBound * 3, answer: answer)
        loop.post(
            Block { [self, id = lastID] in
                owner?.serve(request, group) { [self] in questions.removeValue(forKey: id)?.answer($0) }
            })
    }

    private func unreachable(_ host: NodeID, _ reason: String) -> RaftError {
        RaftError(.transport, "host \(host) cannot be reached: \(reason)")
    }

    private func failQuestions(_ reason: String, where isOver: (Question) -> Bool) {
        for id in questions.filter({ isOver($0.value) }).keys.sorted() {
            guard let question = questions.removeValue(forKey: id) else { continue }
            question.answer(.failure(unreachable(question.host, reason)))
        }
    }

    // MARK: Receiving

    /// More than a replica's members can have a use for.
    private static let maximumLinksPerReplica = 2048

    func received(_ message: HostMessage, on connection: HostConnection) {
        switch (message, connection.isDialled) {
        case (.request(let id, let request), false):
            guard request.sender == connection.host else {
                return refuse(connection, "it sent a request in the name of node \(request.sender)")
            }
            if let link = connection.links[id] { receive(request, on: link) }
        case (.reply(let id, let reply), true):
            guard let link = connection.links[id], link.isOpen else { return }
            if case .snapshot(let answer) = reply { link.note(answer) }
            link.observer?.linkReceived(reply)
        case (.open(let id, let hello), false):
            guard hello.node == connection.host, connection.links[id] == nil else {
                return refuse(connection, "it opened link \(id) twice, or in the name of another node")
            }
            accept(id, hello, on: connection)
        case (.opened(let id, let hello), true):
            guard hello.node == connection.host else {
                return refuse(connection, "it answered in the name of node \(hello.node)")
            }
            guard let link = connection.links[id], !link.isOpen, let receiver = link.transport.receiver else { return }
            switch receiver.admit(hello) {
            case .accepted:
                owner?.met(hello, on: link.transport)
                link.opened(to: hello)
            case .refused(let reason), .removed(let reason):
                link.end(LinkEnd("node \(hello.node) is refused on host \(me): \(reason)"), tellsOtherEnd: true)
            }
        case (.close(let id, let end), _):
            guard let link = connection.links[id] else { return }
            link.end(end, tellsOtherEnd: false)
            if end.kind == .groupDeleted { owner?.heardDeleted(link.transport) }
            if end.kind == .superseded, connection.isDialled { owner?.heardSuperseded(link.transport) }
        case (.beat(let theirs), _):
            guard theirs.generation.id == beat.generation.id, !beat.generation.isPending else {
                return meet(theirs, on: connection)
            }
            guard owner?.heard(theirs, from: connection.host) != false else {
                var verdict = beat
                verdict.outdatedRun = theirs.disk?.run ?? 0
                connection.send(.beat(verdict))
                connection.isIgnored = true
                // Closing at once would drop the verdict.
                return loop.after(
                    timing.electionTimeout.lowerBound,
                    Block { connection.close("host \(connection.host) runs on an old copy of its directory") })
            }
            let peer = learn(connection.host, at: theirs.address)
            peer.beat = theirs
            guard !connection.isDialled else { return peer.times.answered(now: loop.now) }
            connection.send(atOnce: beat)
            dial(peer)
        case (.ask(let id, let group, let request), false):
            owner?.serve(request, group) { connection.send(.answer(id: id, $0)) }
        case (.answer(let id, let result), true):
            if questions[id]?.host == connection.host { questions.removeValue(forKey: id)?.answer(result) }
        default: refuse(connection, "it sent a message that belongs to the other direction")
        }
    }

    /// A beat is the first message in each direction, so nothing else of another generation is ever heard.
    private func meet(_ theirs: HostBeat, on connection: HostConnection) {
        let generation = theirs.generation
        connection.foreignBeat = theirs
        // Anybody may call, such as a restored copy that lists the hosts of production.
        let isNamed = listed.keys.allSatisfy { $0 == me } || connection.isDialled && listed[connection.host] != nil
        let isOfWantedKind = generation.isDrill ? joinsDrill : !beat.generation.isDrill
        let mayJoin = isNamed && isOfWantedKind && !generation.isPending
        guard owner?.heard(of: generation, from: connection.host, mayJoin: mayJoin) != true else {
            for connection in sortedPeers.compactMap(\.connection) + accepted {
                connection.close("host \(me) has joined restored hosts")
            }
            return
        }
        let reason = beat.generation.refusal(of: generation.id, on: connection.host)
        if !connection.isDialled { connection.send(.beat(beat)) }
        connection.isIgnored = true
        connection.isSilent = true
        if connection.isDialled { peers[connection.host]?.failure = reason }
        // Later, because an empty host joins this generation and closes the connection.
        let pause = timing.electionTimeout.upperBound
        loop.after(pause, Block { [logger] in if !connection.isEnded { logger.warning("\(reason)") } })
        // Closing at once would drop the beat, and the other host would call again and again.
        loop.after(pause * 10, Block { connection.close(reason) })
    }

    private func refuse(_ connection: HostConnection, _ reason: String) {
        logger.error(
            "ending the connection with host \(connection.host): \(reason); check its release and its certificate")
        connection.close(reason)
    }

    /// A link never begins a replica: that could bring back one that has left, or a group that is deleted.
    private func accept(_ id: UInt64, _ hello: Hello, on connection: HostConnection) {
        switch owner?.transport(for: hello) {
        case nil: break
        case .failure(let end): connection.send(.close(link: id, end))
        case .success(let transport):
            guard transport.linkCount < Self.maximumLinksPerReplica else {
                return connection.send(.close(link: id, LinkEnd("the replica on host \(me) has too many links")))
            }
            let link = Link(id, with: connection.host, transport, hello: hello)
            link.connection = connection
            connection.links[id] = link
            transport.add(link)
            admit(link)
        }
    }

    /// Answers the hello of a link, unless its replica has yet to start.
    func admit(_ link: Link) {
        guard let receiver = link.transport.receiver, let hello = link.hello, !link.isEnded else { return }
        switch receiver.admit(hello) {
        case .accepted:
            owner?.met(hello, on: link.transport)
            link.isOpen = true
            link.emit(.opened(link: link.id, receiver.hello))
        case .refused where owner?.isSuperseded(hello) == true:
            link.end(LinkEnd("the group was recovered without host \(hello.node)", .superseded), tellsOtherEnd: true)
        case .refused(let reason): link.end(LinkEnd("host \(me) refused this node: \(reason)"), tellsOtherEnd: true)
        case .removed(let reason): link.end(LinkEnd(reason, .removed), tellsOtherEnd: true)
        }
    }

    private func receive(_ request: PeerRequest, on link: Link) {
        guard link.isOpen, let receiver = link.transport.receiver, let hello = link.hello else { return }
        guard receiver.admit(hello) == .accepted else {
            return link.end(LinkEnd("the members have changed since the link was opened"), tellsOtherEnd: true)
        }
        if case .forward(let write) = request, link.connection?.isBacklogged == true {
            for refusal in write.backlogRefusals { link.send(.forward(refusal)) }
            return
        }
        link.rests = request.rests
        if case .snapshot = request { (hasReceivedSnapshot, link.transport.hasReceivedSnapshot) = (true, true) }
        receiver.receive(request, reply: link)
    }
}
