package import Raft

/// A simulated cluster that runs in one thread and is determined by one seed.
///
/// The nodes run the production code: roles, replication streams, log writer, applier and log store. Only the network,
/// the disk and the clock are simulated. Raft's safety invariants are checked after every event. The owner provides the
/// clients, and chooses the faults.
package final class SimulatedCluster {
    let profile: ClusterProfile
    package let scheduler: Scheduler
    package let network: SimulatedNetwork
    /// Checks the safety invariants of the cluster. After a recovery, this is the checker of the recovered cluster.
    package private(set) var checker: SafetyChecker
    /// The checkers of the clusters that were left behind by recoveries.
    private var earlier: [SafetyChecker] = []
    package let nodes: [SimulatedNode]
    package let majority: MajorityChecker
    /// The longest election timeout in the settings of any node.
    package let longestTimeout: Duration
    package let tally: MarkTally
    /// The numbers of the seed that the cluster has not used, for the owner's choices.
    package let unusedRandom: RandomSource
    private let guest: (any SimulationGuest)?
    /// Every fault so far, with its time.
    package private(set) var faults: [TimedFault] = []
    /// Receives a line for each notable event. Nil if nobody needs them.
    private let onLine: (@Sendable (String) -> Void)?
    /// A hash over all events. Equal runs have equal hashes.
    package private(set) var trace: UInt64 = 0xCBF2_9CE4_8422_2325

    /// - Parameters:
    ///   - seed: Determines every random choice, so the same seed repeats a run.
    ///   - guest: The state machine of the nodes. If nil, they run ``SimulatedStore``.
    ///   - onLine: Receives a line with a time stamp for each notable event.
    package init(
        seed: UInt64, profile: ClusterProfile, guest: (any SimulationGuest)?,
        onLine: (@Sendable (String) -> Void)? = nil
    ) throws {
        self.profile = profile
        self.guest = guest
        self.onLine = onLine
        var random = RandomSource(seed: seed)
        // Campaigns draw their profile from the first number.
        _ = random.next()
        let scheduler = Scheduler(seed: random.next())
        self.scheduler = scheduler
        let network = SimulatedNetwork(scheduler: scheduler, profile: profile.network, seed: random.next())
        network.mayRefuse = true
        network.layout = profile.layout
        self.network = network
        let ids = Array(profile.ids.prefix(profile.nodeCount))
        let spares = Array(profile.ids.dropFirst(profile.nodeCount))
        let members = try profile.initialMembers()
        let tally = MarkTally(seed: random.next(), isArmed: profile.isDisturbed, probesEmptily: !profile.faults.isEmpty)
        self.tally = tally
        let checker = SafetyChecker(voters: ids, spares: spares, limits: profile.configuration, tally: tally)
        self.checker = checker
        longestTimeout = profile.longestTimeout
        checker.witnesses = Set(ids.filter { profile.settings(of: $0).environment.isWitness })
        checker.fewestCopies = members.policy.durableZones
        for id in profile.ids { checker.ownLimits[id] = profile.settings(of: id) }
        checker.watchTime { scheduler.nanoseconds }
        tally.sessions = Self.sessionChecker(checker, profile, of: profile.ids)
        checker.watchElections(joining: Set(spares))
        checker.guest = guest
        majority = MajorityChecker(profile)
        nodes = profile.ids.map { id in
            var own = profile.settings(of: id)
            own.environment.hooks = tally
            let setting = SimulatedNode.Setting(
                configuration: own, members: ids.contains(id) ? members : nil, segmentBytes: profile.segmentBytes,
                diskLatency: profile.diskLatency, applyLatency: profile.applyLatencies[id],
                preparesSegments: profile.preparesSegments, makesSnapshots: profile.makesSnapshots,
                clockOffset: Int64(random.next() % 1_000_000_000_000), seed: random.next(),
                log: { line in onLine?("\(Fault.text(scheduler.nanoseconds)): \(line)") })
            return SimulatedNode(setting, scheduler: scheduler, network: network, checker: checker, guest: guest)
        }
        unusedRandom = random
        watchMessages()
    }

    private func watchMessages() {
        checker.messages = MessageChecker()
        checker.messages?.olderNodes = Set(
            nodes.filter { $0.settings.environment.supportedVersion != .newest }.map(\.id))
        // Messages are checked by the checker of the cluster that the node belongs to.
        let all = nodes
        func truth(_ id: NodeID) -> SafetyChecker { all[Int(id.rawValue) - 1].checker }
        network.onRequest = { request, node in
            let checker = truth(request.sender)
            checker.sending(request)
            checker.checkClaims(of: request, to: node)
        }
        network.onRequestArrival = { truth($1).arrived($0, at: $1) }
        network.onReplyArrival = { truth($2).arrived($0, from: $1, at: $2, isOnOpenLink: $3) }
        network.onReply = { truth($1).replying($0, from: $1, to: $2) }
        network.onMark = { [tally] in tally.reached($0) }
        network.onArrival = { [nodes] from, to in
            let checker = truth(to.node)
            guard truth(from.node) === checker else {
                // A node with an empty log cannot yet tell clusters of the same name apart, and has no vote.
                let ends = [from.node, to.node].map { nodes[Int($0.rawValue) - 1].node }
                if ends.contains(where: { $0?.withStatus { $0.last == .zero } ?? true }) { return }
                return checker.fail(
                    "I15", "node \(to.node) accepted a message from node \(from.node), which belongs to another cluster"
                )
            }
            checker.heard(from.node, at: to.node)
            let sender = nodes[Int(from.node.rawValue) - 1]
            guard sender.lifetime === from else { return }
            checker.arrived(from: from.node, sender.node?.withStatus(\.incarnation), at: to.node)
        }
    }

    /// The longest election timeout that any node may have had: in its settings, or derived by a leader.
    package var timeout: Duration { max(longestTimeout, checker.longestTimeout) }

    /// Starts all nodes.
    package func begin() { for node in nodes { node.start() } }

    /// Releases everything. Waiting callbacks and the cluster refer to each other.
    package func end() {
        guest?.end()
        scheduler.end()
        for node in nodes { node.end() }
        network.forget()
        tally.sessions = nil
        tally.oldSessions = [:]
    }

    package func step() throws(Violation) {
        guard scheduler.step() else {
            throw Violation(invariant: "L1", text: "no events are left: the cluster is stuck")
        }
        if let id = scheduler.lastNode, id.rawValue <= nodes.count { nodes[Int(id.rawValue) - 1].observe() }
        mix(UInt64(bitPattern: scheduler.nanoseconds))
        mix(scheduler.lastNode?.rawValue ?? 0)
        if checker.hasFailed, let violation = checker.violation { throw violation }
        if let violation = LeaseChecker.violation(nodes, checker) { throw violation }
        if scheduler.eventCount % 64 == 0 {
            let violation = majority.violation(
                nodes, network, checker, timeout: timeout, now: scheduler.nanoseconds)
            if let violation { throw violation }
            for checker in earlier { if let violation = checker.violation { throw violation } }
        }
    }

    /// Checks sessions: I18, I20 and I33.
    private static func sessionChecker(
        _ checker: SafetyChecker, _ profile: ClusterProfile, of ids: [NodeID]
    ) -> SessionChecker {
        let sessions = SessionChecker { checker.fail($0, $1) }
        let shortest = ids.map { profile.settings(of: $0).sessionTimeout.nanoseconds }.min() ?? 0
        // The leader's clock may be fast.
        sessions.leastSilence =
            shortest / (1_000_000 + Int64(profile.configuration.maximumClockDrift)) * 1_000_000 - 1_000_000
        sessions.age = { [unowned checker] index in
            let position = Int(clamping: index.rawValue) - 1
            guard checker.committedAt.indices.contains(position) else { return nil }
            return checker.now() - checker.committedAt[position]
        }
        return sessions
    }

    /// Checks the sessions of a node in the cluster that was recovered from it. The other nodes stay in the old cluster,
    /// which may go on with other entries at the same indices.
    ///
    /// - Parameter last: the last entry of the survivor. The new cluster leaves out some indices after it, and its first term
    ///   may also be one of the old cluster.
    package func watchSessions(of survivor: NodeID, through last: LogIndex, by next: SafetyChecker) {
        let sessions = Self.sessionChecker(next, profile, of: nodes.map(\.id))
        if let old = tally.sessions {
            sessions.takeOver(old, through: Set(next.committed.prefix(Int(last.rawValue)).map(\.id)))
            for node in nodes where node.id != survivor { tally.oldSessions[node.id] = old }
        }
        tally.sessions = sessions
    }

    /// Continues with another cluster. Nodes that stay in the old one are checked by the old checker.
    package func goOn(by next: SafetyChecker) {
        earlier.append(checker)
        checker = next
    }

    package func mix(_ value: UInt64) { trace = (trace ^ value) &* 0x0000_0100_0000_01B3 }

    package func say(_ line: @autoclosure () -> String) { onLine?("\(Fault.text(scheduler.nanoseconds)): \(line())") }

    // MARK: Faults

    package func node(_ id: NodeID) -> SimulatedNode? { nodes.first { $0.id == id } }

    /// Whether this node may lose its data permanently while every committed entry keeps an intact copy.
    private func isExpendable(_ id: NodeID) -> Bool {
        let others = nodes.filter { !$0.isRotten && $0.id != id }
        return checker.canServe(others.map(\.id))
    }

    /// Whether all initial members would be without data, and one of them bootstrapped again. They would elect
    /// a leader of their own, and no rule can prevent that.
    private func wouldBeginSecondHistory(emptying id: NodeID, isBootstrapped: Bool) -> Bool {
        let empty = nodes.prefix(profile.nodeCount).filter { node in
            node.id == id || checker.withoutMemory.contains(node.id) && checker.mirrors[node.id]!.entries.count <= 1
        }
        return empty.count == profile.nodeCount
            && empty.contains { $0.id == id ? isBootstrapped : $0.members != nil }
    }

    /// Makes a fault happen. Does nothing if the fault does not apply at the moment, such as a crash of a stopped node.
    package func happen(_ fault: Fault) {
        say(fault.description)
        faults.append(TimedFault(at: scheduler.nanoseconds, fault))
        switch fault {
        case .blackout where nodes.allSatisfy(\.isUp): tally.reached(.powerLostEverywhere)
        case .loseDisk(let id):
            // The others must have met this incarnation of the node. Otherwise they could not recognize the next one.
            guard node(id)?.isRotten == false, isExpendable(id), checker.isKnown(id) else { return }
            if wouldBeginSecondHistory(emptying: id, isBootstrapped: node(id)?.members != nil) { return }
        case .addAnew(let id, _): if wouldBeginSecondHistory(emptying: id, isBootstrapped: false) { return }
        case .changeMembers(let asked, .add(let id, let address, let isPromoted), let guarding):
            // Half of the operators say where a new member is.
            guard let own = node(id)?.settings, own.zone != nil, scheduler.nanoseconds % 2 == 0 else { break }
            let request = ConfigurationRequest.add(id, address: address, promotedWhenReady: isPromoted, zone: own.zone)
            node(asked)?.change(request, guardedBy: guarding)
            return
        case .rot(let id, _, _, _), .crashAtInstall(let id, _, _):
            // Bits rot on so few nodes that every committed entry keeps an intact copy, unless the run is about that
            // (like the ClusterFaultAtlas of TigerBeetle's simulator).
            let isSpared = !profile.faults.contains(.rotEverywhere) && node(id)?.isRotten == false
            if isSpared, !isExpendable(id) { return }
        default: break
        }
        fault.happen(to: nodes, on: network)
    }

    /// Ends all problems of the network and the nodes.
    package func repair() {
        network.profile.lossPerMille = 0
        network.profile.duplicatePerMille = 0
        network.profile.strayPerMille = 0
        network.profile.delay = 50_000...1_000_000
        network.layout.repair()
        network.unclog()
        network.setCut([])
        for node in nodes {
            node.heal()
            node.update()
        }
    }
}
