package import Raft
internal import RaftGroups

/// The connections between simulated hosts. Like TCP, they hold back what a partition keeps from arriving, and end after six
/// seconds of silence.
package final class HostWires: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.

    /// One process.
    final class Station: HostNetwork, @unchecked Sendable {
        // @unchecked: as above.
        let lifetime: ProcessLifetime
        let loop: any Loop
        unowned let wires: HostWires
        var accepting: (@Sendable (NodeID, any HostChannel) -> any HostListener)?
        var ends: [End] = []

        init(_ lifetime: ProcessLifetime, _ loop: any Loop, _ wires: HostWires) {
            (self.lifetime, self.loop, self.wires) = (lifetime, loop, wires)
        }

        func start(accepting: @escaping @Sendable (NodeID, any HostChannel) -> any HostListener) {
            self.accepting = accepting
            wires.stations[lifetime.node] = self
        }

        func dial(_ host: NodeID, at address: String, _ listener: any HostListener) {
            wires.dial(host, from: self, listener)
        }

        func probe(_ host: NodeID, at address: String, refused: @escaping @Sendable () -> Void) {
            wires.scheduler.schedule(after: wires.delay(), lifetime: lifetime) { [self] in
                if wires.stations[host] == nil, wires.canReach(lifetime.node, host) { loop.post(Block(refused)) }
            }
        }
    }

    /// One end of a connection.
    final class End: HostChannel, @unchecked Sendable {
        // @unchecked: as above.
        let station: Station
        let peer: NodeID
        var listener: (any HostListener)?
        var other: End?
        /// What this end has sent on each lane, and has not yet arrived.
        var lanes: [[[HostMessage]]] = [[], []]
        /// What the other end hears after that.
        var farewell: (reason: String, isBroken: Bool)?
        var silentSince: Int64?
        /// The replica at this end of each link.
        private var senders: [UInt64: Hello] = [:]

        init(_ station: Station, to peer: NodeID) { (self.station, self.peer) = (station, peer) }

        func send(_ messages: [HostMessage], isBulk: Bool) {
            guard listener != nil else { return }
            for message in messages {
                switch message {
                case .open(let link, let hello), .opened(let link, let hello):
                    senders[link] = hello
                case .request(let link, _), .reply(let link, _):
                    if let sender = senders[link] { station.wires.onSend(message, sender, peer) }
                default: break
                }
            }
            lanes[isBulk ? 1 : 0].append(messages)
            station.wires.carry(from: self, isBulk: isBulk)
        }

        /// The real transport does not wait for what it has not written yet.
        func close(_ reason: String) {
            if listener != nil { lanes = [[], []] }
            finish(reason, isBroken: false)
        }

        func finish(_ reason: String, isBroken: Bool) {
            guard listener.take() != nil else { return }
            station.ends.removeAll { $0 === self }
            farewell = (reason, isBroken)
            station.wires.carry(from: self, isBulk: true)
        }

        /// Ends this end, and tells its listener.
        func hear(_ reason: String, isBroken: Bool) {
            station.loop.post(
                Block { [self] in
                    let listener = listener
                    finish("reset", isBroken: true)
                    listener?.ended(reason, isBroken: isBroken)
                })
        }
    }

    private static let patience: Int64 = 6_000_000_000

    let scheduler: Scheduler
    private var random: RandomSource
    var maximumDelay: UInt64
    var minimumDelay: Int64 = 20_000
    /// The nanoseconds that a message between two hosts takes besides the random delay.
    package var distances: [Set<NodeID>: Int64] = [:]
    fileprivate var stations: [NodeID: Station] = [:]
    /// The pairs of hosts that cannot reach each other, and the hosts without power.
    package var cuts: Set<Set<NodeID>> = []
    var dark: Set<NodeID> = []
    /// The hosts that can be called, but open no new connection.
    var mute: Set<NodeID> = []
    /// For each host, those that a firewall keeps it from calling. They can still call it.
    package var blocked: [NodeID: Set<NodeID>] = [:]
    /// Sees each request and reply of a replica.
    var onSend: (HostMessage, _ sender: Hello, _ to: NodeID) -> Void = { _, _, _ in }

    package init(_ scheduler: Scheduler, seed: UInt64) {
        self.scheduler = scheduler
        random = RandomSource(seed: seed)
        maximumDelay = [200_000, 2_000_000, 40_000_000][Int(random.next() % 3)]
    }

    package func delay() -> Int64 { minimumDelay + Int64(random.next() % maximumDelay) }

    package func canReach(_ a: NodeID, _ b: NodeID) -> Bool {
        !cuts.contains([a, b]) && !dark.contains(a) && !dark.contains(b)
    }

    package func canCall(from caller: NodeID, to host: NodeID) -> Bool {
        canReach(caller, host) && !mute.contains(caller) && blocked[caller]?.contains(host) != true
    }

    /// Breaks a link in one direction, and ends the connections that use it.
    package func block(from caller: NodeID, to host: NodeID) {
        blocked[caller, default: []].insert(host)
        for end in stations[caller]?.ends ?? [] where end.peer == host { end.hear("reset", isBroken: true) }
    }

    private func dial(_ host: NodeID, from station: Station, _ listener: any HostListener) {
        let me = station.lifetime.node
        func fail(_ reason: String, after time: Int64) {
            scheduler.schedule(after: time, lifetime: station.lifetime) {
                station.loop.post(Block { listener.ended(reason, isBroken: false) })
            }
        }
        guard canCall(from: me, to: host), stations[host]?.lifetime.isPaused != true else {
            return fail("no answer", after: 1_000_000_000)
        }
        guard let target = stations[host] else { return fail("refused", after: delay()) }
        let (near, far) = (End(station, to: host), End(target, to: me))
        (near.other, far.other, near.listener) = (far, near, listener)
        station.ends.append(near)
        target.loop.post(
            Block {
                far.listener = target.accepting?(me, far)
                target.ends.append(far)
            })
        scheduler.schedule(after: delay(), lifetime: station.lifetime) {
            station.loop.post(Block { near.listener?.opened(near) })
        }
    }

    fileprivate func carry(from end: End, isBulk: Bool, after time: Int64? = nil) {
        let distance = distances.isEmpty ? 0 : distances[[end.station.lifetime.node, end.peer]] ?? 0
        scheduler.schedule(after: time ?? distance + delay() * (isBulk ? 2 : 1)) { [self] in
            guard let other = end.other else { return }
            guard canReach(end.station.lifetime.node, other.station.lifetime.node) else {
                if other.listener != nil { carry(from: end, isBulk: isBulk, after: 300_000_000) }
                return
            }
            // The machine is back, and does not know the connection.
            guard other.station.lifetime.isAlive else {
                return end.listener == nil ? () : end.hear("reset", isBroken: true)
            }
            for lane in end.farewell == nil ? [isBulk ? 1 : 0] : [0, 1] {
                for messages in end.lanes[lane] {
                    other.station.loop.post(Block { other.listener?.received(messages, isBulk: lane == 1) })
                }
                end.lanes[lane] = []
            }
            if let (reason, isBroken) = end.farewell {
                end.other = nil
                other.hear(reason, isBroken: isBroken)
            }
        }
    }

    /// Ends the connections that have been silent for too long. Call it a few times a second.
    package func checkSilence() {
        for (id, station) in stations.sorted(by: { $0.key < $1.key }) where !station.lifetime.isPaused {
            for end in station.ends {
                guard let other = end.other?.station.lifetime, !canReach(id, other.node) || other.isPaused else {
                    end.silentSince = nil
                    continue
                }
                let since = end.silentSince ?? scheduler.nanoseconds
                end.silentSince = since
                if scheduler.nanoseconds - since >= Self.patience { end.hear("no answer", isBroken: false) }
            }
        }
    }

    /// Breaks one connection of a host.
    func reset(at host: NodeID) { stations[host]?.ends.randomElement(using: &random)?.hear("reset", isBroken: true) }

    /// Removes a process. Without power, it says nothing more.
    func remove(_ station: Station, hasPower: Bool) {
        if stations[station.lifetime.node] === station { stations[station.lifetime.node] = nil }
        for end in station.ends {
            if hasPower { end.finish("reset", isBroken: true) } else { (end.listener, end.other) = (nil, nil) }
        }
        (station.ends, station.accepting) = ([], nil)
    }
}
