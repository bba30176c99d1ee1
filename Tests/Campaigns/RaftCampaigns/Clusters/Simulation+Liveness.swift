internal import Raft

/// What a cluster must achieve after all faults have ended (L1 to L9).
extension Simulation {
    /// Invariant L2: Ten writes and ten reads succeed.
    ///
    /// Invariant L9: Logs converge without writes.
    package func conclude() throws(Violation) {
        if profile.isQuietAtEnd {
            // No new calls. Calls in progress continue, and so do the faults.
            rest()
            try run(for: .seconds(2))
        }
        endFaults()
        rest()
        let mayRecover = profile.finale != .healed && guest == nil && !profile.faults.contains(.rotEverywhere)
        if mayRecover, try endWithRecovery() { return }

        var core = try heal()
        say("healed: \(core.map(\.id))")
        guard !core.isEmpty else {
            // Too much is lost to elect a leader. The remaining data must still be correct.
            try run(for: .seconds(5))
            return try endWithoutLiveness()
        }
        if profile.faults.contains(.churn) {
            // Until every caller has an answer. Callers wait at most three seconds.
            try run(for: .seconds(4))
            // A late message may have brought a change of the voters that needs a missing node.
            if !checker.canServe(core.map(\.id)) { core = startAll() }
            guard !core.isEmpty else { return try endWithoutLiveness() }
            core = try members(among: core)
        }
        try waitForLeader(of: core)
        if profile.isQuietAtEnd { try converge(core, "L9", "the logs did not converge without new writes") }

        guest?.beginAudit(writes: 10, through: core.map(\.id))
        if guest == nil { workload.beginAudit(writes: 10, through: core) }
        try wait(until: backlogDeadline(core), "L2", "ten writes and reads did not succeed") {
            [self] in guest?.auditIsDone ?? workload.auditIsDone
        }
        if let guest { try come(of: guest, on: core) }
        try converge(core, "L4", "the logs did not converge")
        try settle(core)
        try settleTimers(core)
        try stayQuiet(core)
        if profile.hasReturn { try comeBack(core) }
        if guest == nil { try takeWrites(core) }
        try shrink(core)
        if guest == nil { try tryPlaces(core) }
        try checkHistory()
        if guest == nil { try recoverBesideMajority(core) }
    }

    /// Ends a run in which no cluster could continue. Only lost data is an excuse: no change that a leader has accepted may
    /// stop a cluster whose nodes are all intact.
    private func endWithoutLiveness() throws(Violation) {
        let intact = nodes.filter { !$0.isRotten }.map(\.id)
        if intact.count == nodes.count, !checker.canServe(intact) {
            throw failed("L13", "all nodes are intact, but their configuration lets nothing be committed")
        }
        excuse = checker.canElect(intact) ? .lostZones : .lostData
        try checkHistory(isCutShort: true)
    }

    /// Invariant L1: One leader is elected within ten election timeouts (lengthened by late answers), and stays if it
    /// is near a quorum and no follower still reports a link to a lost member.
    private func waitForLeader(of core: [SimulatedNode]) throws(Violation) {
        let (since, usual) = (scheduler.now, timeout * 10 * patience(core) + .seconds(1))
        var factor = 1
        while leader(of: core) == nil {
            try step()
            // Answers that came too late have lengthened the rounds.
            factor = max(factor, checker.elections?.longestPace(among: core.map(\.id)) ?? 1)
            if scheduler.now - since > usual * factor { throw failed("L1", "after healing: no leader") }
        }
    }

    /// When the nodes must have caught up, and served the calls that queue behind the entries that one of them lacks. With the
    /// smallest limits each of those takes a round trip between zones. As much again is allowed for repeated calls.
    func backlogDeadline(_ core: [SimulatedNode]) -> Instant {
        let ends = core.compactMap { $0.node?.status.last.index }
        // After a recovery, indexes have a gap that is no backlog.
        let backlog = min((ends.max() ?? 0).distance(above: ends.min() ?? 0), 10_000)
        return scheduler.now + timeout * 50 + .seconds(10) + .nanoseconds(profile.layout.longestDelay) * (4 * backlog)
    }

    /// Stops all clients.
    private func rest() {
        workload.isActive = false
        guest?.rest()
    }

    /// Waits until the guest reports nothing missing.
    private func come(of guest: any CampaignGuest, on core: [SimulatedNode]) throws(Violation) {
        let deadline = scheduler.now + timeout * 50 + .seconds(30)
        let ids = core.map(\.id)
        while let missing = guest.remaining(on: ids) {
            guard scheduler.now <= deadline else { throw failed(missing.invariant, missing.text) }
            try run(for: .milliseconds(100))
        }
    }

    /// Repairs the nodes with intact data, or only a majority of them (L13).
    ///
    /// Returns the repaired nodes, or none if the intact nodes cannot elect a leader.
    private func heal() throws(Violation) -> [SimulatedNode] {
        cluster.repair()
        var core = nodes.filter { !$0.isRotten }
        for node in nodes.filter(\.isRotten) { node.crash(losingPower: false) }
        if checker.committedConfiguration == nil {
            // The checker learns the initial members from a log, and faults have stopped every node before its first write.
            for node in core { node.start() }
            try run(for: .seconds(1))
        }
        guard checker.canServe(core.map(\.id)) else { return [] }
        if profile.healsCoreOnly {
            // The choice depends only on the seed.
            var random = RandomSource(seed: seed ^ 0xC0DE)
            var rest = core
            var cut: Set<NodePair> = []
            while !rest.isEmpty {
                let node = rest.remove(at: Int(random.next() % UInt64(rest.count)))
                let others = core.filter { $0.id != node.id }
                guard checker.canServe(others.map(\.id)) else { continue }
                core = others
                if random.next() % 2 == 0 {
                    node.crash(losingPower: false)
                } else {
                    for other in nodes where other.id != node.id {
                        cut.insert(NodePair(from: node.id, to: other.id))
                        cut.insert(NodePair(from: other.id, to: node.id))
                    }
                }
            }
            network.setCut(cut)
        }
        for node in core { node.start() }
        guard core.count < nodes.count, core.contains(where: { $0.id == profile.witness }) else { return core }
        // A late message may still tell the witness of an entry that only a missing node has. It then lets nobody lead
        // without that node.
        try run(for: max(timeout * 4, .milliseconds(2500)))
        if checker.canServe(core.map(\.id)) { return core }
        say("the witness knows of entries that only a missing node has")
        return startAll()
    }

    /// Starts and connects all nodes with intact data. Returns them, or none if they cannot elect a leader.
    private func startAll() -> [SimulatedNode] {
        let whole = nodes.filter { !$0.isRotten }
        network.setCut([])
        for node in whole { node.start() }
        return checker.canServe(whole.map(\.id)) ? whole : []
    }

    /// Returns the nodes that are members in the last committed configuration, after all requested changes are
    /// complete. L4: no joint configuration remains.
    private func members(among core: [SimulatedNode]) throws(Violation) -> [SimulatedNode] {
        var members: [SimulatedNode] = []
        let pace = checker.elections?.longestPace(among: core.map(\.id)) ?? 1
        try wait(
            until: scheduler.now + timeout * (40 + 10 * pace) + .seconds(10), "L4",
            "the members did not agree on a configuration"
        ) {
            let statuses = core.compactMap { $0.node?.status }
            guard
                let leader = statuses.filter({ $0.role == .leader }).max(by: { $0.currentTerm < $1.currentTerm }),
                let configuration = leader.configuration, !configuration.isJoint,
                configuration.isVoter(leader.id), leader.commitIndex >= leader.configurationID.index
            else { return false }
            members = core.filter { configuration.contains($0.id) }
            return members.allSatisfy { $0.node?.status.configurationID == leader.configurationID }
        }
        say("members: \(members.map(\.id))")
        return members
    }

    /// The single leader that all of these nodes follow, or nil.
    package func leader(of core: [SimulatedNode]) -> SimulatedNode? {
        let leaders = core.filter { $0.role == .leader }
        guard leaders.count == 1, let status = leaders[0].node?.status else { return nil }
        let isFollowed = core.allSatisfy {
            $0.node?.status.currentTerm == status.currentTerm && $0.node?.status.leader?.id == status.id
        }
        return isFollowed ? leaders[0] : nil
    }

    /// Invariant L4: All nodes have the same term, configuration and fully applied log.
    package func converge(_ core: [SimulatedNode], _ invariant: String, _ what: String) throws(Violation) {
        try wait(until: backlogDeadline(core), invariant, what) {
            let statuses = core.compactMap { $0.node?.status }
            guard statuses.count == core.count, statuses.filter({ $0.role == .leader }).count == 1,
                let first = statuses.first
            else { return false }
            return statuses.allSatisfy {
                $0.last == first.last && $0.lastApplied == first.last.index && $0.currentTerm == first.currentTerm
                    && $0.configuration == first.configuration && $0.configuration?.isJoint == false
            }
        }
    }

    /// A factor for waiting times. Members with the preference `never` wait three times as long before they campaign,
    /// and such a member may be the only one that can win.
    private func patience(_ core: [SimulatedNode]) -> Int {
        let isPatient = core.contains { $0.node?.status.configuration?.member($0.id)?.preference == .never }
        return isPatient ? 3 : 1
    }

    /// Invariant L10: A member that must never lead yields to a caught-up voter. Leadership moves to an available
    /// preferred member or zone, and stays. One that is on probation or has a slow disk has to wait: see
    /// `docs/reference/cluster.md`.
    private func settle(_ core: [SimulatedNode]) throws(Violation) {
        func rank(_ node: SimulatedNode) -> LeadershipPreference? {
            // The configuration may not yet say that a node is a witness.
            node.settings.environment.isWitness ? .never : node.node?.status.configuration?.wish(for: node.id)
        }
        let voters = core.filter { $0.node?.status.configuration?.isVoter($0.id) == true }
        let isMixed = Set(voters.map(rank)).count > 1
        guard isMixed else { return }
        let settings = profile.configuration
        func awaitLeader(within usual: Duration, _ problem: String, where isWanted: (LeadershipPreference?) -> Bool)
            throws(Violation)
        {
            func isLeading() -> Bool { leader(of: core).map { isWanted(rank($0)) } ?? false }
            func isHeldBack() -> Bool {
                let wanted = voters.filter { isWanted(rank($0)) }.map(\.id)
                return (leader(of: core)?.node?.status.peers ?? []).contains { peer in
                    wanted.contains(peer.id)
                        && (peer.wouldLeadWorse || peer.probationEnd != nil)
                }
            }
            // The leader may hear only later that a voter is on probation, if that has just come back.
            try wait(until: scheduler.now + usual, "L10", problem) { isLeading() || isHeldBack() }
            guard !isLeading() else { return }
            // A disk that was slow must show a fast write. A leader whose entries were lost doubts its links for a minute.
            if guest == nil { try commitWrite(among: core, "L2", "a further write did not succeed") }
            let longestProbation = min(.seconds(60), settings.steadyInterval * 12) * 64
            try wait(until: scheduler.now + usual + max(longestProbation, .seconds(60)), "L10", problem) { isLeading() }
        }
        if voters.contains(where: { rank($0) != .never }) {
            try awaitLeader(within: timeout * 30 + .seconds(1), "a member with preference never still leads") {
                $0 != .never
            }
        }
        guard voters.contains(where: { rank($0) == .preferred }) else { return }
        let limit = (settings.steadyInterval + settings.preferenceInterval) * 3 + timeout * 30
        try awaitLeader(within: limit, "no preferred member leads") { $0 == .preferred }
        try converge(core, "L4", "the logs did not converge after the leadership transfer")
    }

    /// Checks that the leader stays (L1), and that the cluster is quiet.
    ///
    /// Invariant L5: The term does not rise without a fault.
    ///
    /// Invariant L6: Without calls, only heartbeats and tests of links are sent.
    private func stayQuiet(_ core: [SimulatedNode]) throws(Violation) {
        // Wait for delayed messages of earlier faults, for example a TimeoutNow that took two seconds.
        let isLate = profile.network.strayPerMille > 0 || profile.faults.contains(.clogs)
        let timeout = presentTimeout
        let settledLeader = leader(of: core)?.id
        try run(for: isLate ? max(timeout * 4, .milliseconds(2500)) : timeout)
        try waitForLinkReports(core)
        // After a handover that was still due, a preferred member must get the leadership back (L10).
        if leader(of: core)?.id != settledLeader { try settle(core) }
        let measured = scheduler.now + .seconds(30)
        while scheduler.now < measured, leader(of: core).map({ mayYield($0.id, among: core) }) == true {
            try run(for: .milliseconds(500))
        }
        try wait(until: scheduler.now + timeout * 10, "L1", "no leader") { [self] in leader(of: core) != nil }
        if let leader = leader(of: core), mayYield(leader.id, among: core) { return }
        try run(for: timeout)
        guard let before = leader(of: core)?.node?.status else {
            throw failed("L1", "the leader did not stay")
        }
        let sent = network.requestCount
        let window = profile.hasLongWindows ? timeout * 20 : timeout * 3
        try run(for: window)
        guard let after = leader(of: core)?.node?.status, after.id == before.id else {
            throw failed("L1", "node \(before.id) led term \(before.currentTerm) and did not stay")
        }
        guard after.currentTerm == before.currentTerm else {
            throw failed("L5", "term \(before.currentTerm) grew to \(after.currentTerm) while nothing went wrong")
        }
        let heartbeat = node(before.id)?.timing.heartbeatInterval ?? profile.configuration.heartbeatInterval
        let beats = Int(window / heartbeat) + 2
        // Unused sessions expire in the meantime, which takes requests, too.
        let expiries = before.sessions.sessions * (nodes.count - 1) * 3
        // Each follower tests its links once per second.
        let tests = (Int(window / .seconds(1)) + 1) * (nodes.count - 1) * (nodes.count - 1)
        let budget = beats * (nodes.count - 1) * 11 / 10 + expiries + tests
        // The timers may have been adapted once more, and then the intervals differ.
        if profile.layout.zoneCount > 0, after.configurationID != before.configurationID { return }
        // Watchers of a guest may still be looking for another node.
        guard guest != nil || network.requestCount - sent <= budget else {
            throw failed(
                "L6",
                "\(network.requestCount - sent) requests in an idle period of \(window); heartbeats need at most \(budget)"
            )
        }
    }

    /// A handover for a link that was broken before the healing stays due while a follower still reports that it reaches
    /// a node which has not returned.
    private func waitForLinkReports(_ core: [SimulatedNode]) throws(Violation) {
        let ids = Set(core.map(\.id))
        let end = scheduler.now + presentTimeout + .seconds(5)
        while scheduler.now < end, !core.allSatisfy({ ids.isSuperset(of: $0.node?.status.links?.reached ?? []) }) {
            try run(for: .milliseconds(500))
        }
    }

    /// Invariant L8: A returning member does not depose a healthy leader that is near a quorum.
    private func comeBack(_ core: [SimulatedNode]) throws(Violation) {
        guard core.count > nodes.count / 2 + 1, let leader = leader(of: core),
            let lone = core.first(where: { $0.id != leader.id }), let term = leader.node?.status.currentTerm
        else { return }
        let remaining = core.filter { $0 !== lone }
        guard !mayYield(leader.id, among: core), !mayYield(leader.id, among: remaining) else { return }
        let previous = network.cut
        var cut = previous
        for other in nodes where other.id != lone.id {
            cut.insert(NodePair(from: lone.id, to: other.id))
            cut.insert(NodePair(from: other.id, to: lone.id))
        }
        say("cut off once more: \(lone.id)")
        network.setCut(cut)
        try run(for: presentTimeout * 5)
        network.setCut(previous)
        try converge(core, "L8", "node \(lone.id), which was cut off for a while, did not catch up")
        try wait(until: scheduler.now + timeout * 10 + .seconds(5), "L8", "no leader after node \(lone.id) returned") {
            [self] in
            self.leader(of: core) != nil
        }
        guard self.leader(of: core)?.id == leader.id, leader.node?.status.currentTerm == term else {
            throw failed(
                "L8", "node \(lone.id), which was cut off for a while, deposed leader \(leader.id) of term \(term)")
        }
    }

    /// Checks all outcomes (L3, I7, I18, I19 and I23), and linearizability (I16) over every call of the run.
    ///
    /// Invariant I16: Calls are linearizable: a read sees all writes acknowledged before it, and is served only after a
    /// quorum answers a later heartbeat; a voter's request for a read index counts as its answer. A weaker read is as
    /// fresh as it asked to be, and an index that the leader gives for it covers every write acknowledged earlier.
    ///
    /// Invariant L3 (reported as I7 or I16): Everything acknowledged can be read.
    package func checkHistory(isCutShort: Bool = false) throws(Violation) {
        if let guest {
            guest.judge(isCutShort: isCutShort)
            if let violation = checker.violation { throw violation }
            return
        }
        workload.checkOutcomes(isCutShort: isCutShort)
        if let violation = workload.checker.violation { throw violation }
        // Nearly always, the order of the log is a valid order of the calls. If not, any other order is searched.
        if workload.logOrderIsWitness() { return }
        switch LinearizabilityChecker().check(workload.history) {
        case .linearizable: break
        case .notLinearizable(let key, let explanation):
            throw Violation(invariant: "I16", text: "the calls on \(key) are not linearizable:\n\(explanation)")
        case .undecided(let key):
            throw Violation(invariant: "I16", text: "the calls on \(key) have too many possible orders to check")
        }
    }

    // MARK: Waiting

    package func run(for duration: Duration) throws(Violation) {
        let end = scheduler.now + duration
        // Time must also pass while every node is down.
        scheduler.schedule(after: duration.nanoseconds) {}
        while scheduler.now < end { try step() }
    }

    func wait(
        until deadline: Instant, _ invariant: String, _ what: String, for condition: () -> Bool
    ) throws(Violation) {
        while !condition() {
            try step()
            if scheduler.now > deadline { throw failed(invariant, "after healing: \(what)") }
        }
    }

    package func failed(_ invariant: String, _ what: String) -> Violation {
        Violation(invariant: invariant, text: what + nodes.map { "\n  " + $0.line }.joined())
    }
}
