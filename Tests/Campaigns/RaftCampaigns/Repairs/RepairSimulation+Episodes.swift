internal import Raft
internal import RaftStorage

// What happens to one member. Each episode ends with all processes running.

extension RepairSimulation {
    func damage() throws { try damage(pick(voters + world.nodes)) }

    private func damage(_ node: SimulatedNode) throws {
        stop(node)
        let file = pick(["identity", "vote"] + node.files.filter { $0.hasSuffix(".segment") }.suffix(1))
        world.say("\(file) of node \(node.id) is damaged")
        node.damage(file, at: pick([0, 20, 33]), bit: pick([0, 1, 5]))
        if file == "vote" || (file == "identity" && pick([true, false])) {
            node.fileSystem.setContents(of: "\(node.path)/\(file)", to: nil)
        }
        do { try node.damagedData.check() } catch { return try rejoin(node, after: error) }
        node.start()
        try wait("I21", "node \(node.id) neither runs nor stops") { !node.isUp || node.role != .stopped }
        if let reason = node.stopReason { return try rejoin(node, after: reason) }
        node.isRotten = false
    }

    /// Does what a host does, while the power fails at any point. The node keeps its initial members.
    private func rejoin(_ node: SimulatedNode, after damage: RaftError) throws {
        guard DamagedData.isDamage(damage) else {
            throw world.failed("L18", "node \(node.id) does not rejoin: \(damage)")
        }
        try awaitAgreement(for: node)
        try node.damagedData.begin(after: damage, maximumCount: 10, now: 0)
        for _ in 0..<pick([0, 1, 3]) {
            node.fileSystem.stop(afterChanges: Int(random.next() % 50))
            _ = try? node.damagedData.finish(now: 0, using: &random)
            node.fileSystem.crash(using: &random)
        }
        _ = try node.damagedData.finish(now: 0, using: &random)
        node.settings.environment.isRejoining = try node.damagedData.isRejoining()
        node.isRotten = false
        world.checker.beganAnew(node.id)
        node.start()
        try wait("I21", "node \(node.id) did not start") { node.role != .stopped }
        guard node.node?.status.last == .zero else {
            throw world.failed("I42", "node \(node.id) has begun a second cluster")
        }
    }

    /// Returns whether a leader takes a stopped member back.
    private func ask(for node: SimulatedNode, token: UInt64) throws -> Bool {
        try pass(.milliseconds(100))
        return world.nodes.contains { $0.role == .leader && $0.takesBack(node.id, token: token) }
    }

    /// Invariant I44: A member may give its data up only after an entry was committed without it.
    private func awaitAgreement(for node: SimulatedNode) throws {
        let (token, before) = (random.next(), world.checker.committed.count)
        try wait("L18", "no leader takes node \(node.id) back") { try ask(for: node, token: token) }
        guard world.checker.committed.count > before else {
            throw world.failed("I44", "node \(node.id) may give its data up, but nothing was committed without it")
        }
    }

    /// I44: a passing fault hits so many voters that the others cannot commit. None may give its data up.
    func doubtTogether() throws {
        leaderCrashCount = 0
        let hit = voters.filter { $0 !== leader }.prefix((voters.count + 1) / 2)
        for node in hit { stop(node) }
        let (token, end) = (random.next(), now + Self.delay / 2)
        while now < end {
            for node in hit where try ask(for: node, token: token ^ node.id.rawValue) {
                throw world.failed("I44", "node \(node.id) may give its data up, although the others are no majority")
            }
        }
        for node in hit { start(node) }
    }

    /// L18: a voter that answers but stores nothing is replaced like a silent one.
    func hang() throws {
        guard let node = voters.first(where: { $0 !== leader && !$0.settings.environment.isWitness }) else { return }
        leaderCrashCount = 0
        world.say("the disk of node \(node.id) hangs")
        outages[node.id] = (now, nil)
        node.hangDisk(nanoseconds: 40_000_000_000)
        let (end, purged) = (now + .seconds(40), node.node?.status.purged)
        try wait("L18", "no standby replaces node \(node.id), whose disk hangs") {
            members?.isVoter(node.id) == false || now >= end
        }
        // Only its log hangs. A member that still installs snapshots does store, and counts as catching up.
        guard now < end || node.node?.status.purged != purged else {
            throw world.failed("L18", "node \(node.id) has stored nothing for 40 s, and still votes")
        }
        try pass(max(end - now, .zero))
    }

    /// Invariant I46: A state that most voters contradict is replaced. Once the leader knows of it, it reaches no other
    /// member.
    func spoilState() throws {
        var votersWithData: [SimulatedNode] { voters.filter { !$0.settings.environment.isWitness } }
        // One voter with data outvotes nobody.
        guard votersWithData.count > 2 else { return }
        let node = pick(world.nodes.filter { !$0.settings.environment.isWitness })
        leaderCrashCount = 0
        world.say("the state of node \(node.id) goes wrong")
        node.flaw?.withLock { $0 = 1 }
        var wrong: Set = [node.id]
        var isKnown = false
        try wait("I46", "the wrong state of node \(node.id) stays") {
            if let other = world.nodes.first(where: { $0.isFlawed && !wrong.contains($0.id) }) {
                guard !isKnown else {
                    throw world.failed("I46", "the wrong state of node \(node.id) has reached node \(other.id)")
                }
                // Digests are compared only from time to time, and a snapshot may be sent before that.
                wrong.insert(other.id)
                isBeyondRepair = votersWithData.count(where: \.isFlawed) * 2 >= votersWithData.count
            }
            isKnown = isKnown || leader?.node?.withStatus { !$0.differingMembers.isEmpty } == true
            return isBeyondRepair || !world.nodes.contains(where: \.isFlawed)
        }
    }

    private func stop(_ node: SimulatedNode) {
        world.say("node \(node.id) stops")
        node.crash(losingPower: pick([true, false]))
        outages[node.id] = (outages[node.id]?.since ?? now, nil)
    }

    private func start(_ node: SimulatedNode) {
        node.start()
        if !node.settings.environment.isRejoining { outages[node.id]?.until = now }
    }

    /// Invariant I43: A node that starts from an old copy stops at the first heartbeat, also of a new leader, unless it
    /// has all its entries back by then.
    func restoreOldCopy() throws {
        let (node, checker, network) = (pick(voters), world.checker, world.network.profile)
        // A node that has caught up before the first heartbeat arrives lacks nothing.
        (leaderCrashCount, world.network.profile.strayPerMille, world.network.profile.isOrdered) = (0, 0, true)
        try wait("L4", "node \(node.id) always writes") { !node.isWriting }
        let (files, snapshots) = (node.fileSystem.snapshot(), checker.snapshots[node.id])
        let copy = SafetyChecker.Mirror(hardState: checker.mirrors[node.id]?.hardState ?? HardState())
        copy.entries = checker.mirrors[node.id]?.entries ?? []
        try wait("L2", "nothing is written") { checker.committed.count > copy.entries.count + 2 }
        try pass(.seconds(1))
        stop(node)
        try wait("L1", "no leader") { world.leader(of: world.nodes.filter(\.isUp)) != nil }
        try pass(.milliseconds(500))
        world.say("node \(node.id) starts from an old copy")
        node.fileSystem.settle()
        for path in Set(node.fileSystem.snapshot().keys).union(files.keys).sorted() {
            node.fileSystem.setContents(of: path, to: files[path])
        }
        checker.lostDisk(node.id)
        let newest = checker.lost[node.id]
        (checker.mirrors[node.id], checker.snapshots[node.id], node.isRotten) = (copy, snapshots, true)
        node.start()
        try wait("I43", "node \(node.id) runs on an old copy") { node.stopReason?.corruption == .oldCopy }
        (checker.mirrors[node.id], world.network.profile) = (newest, network)
        if let reason = node.stopReason { try rejoin(node, after: reason) }
    }

    func silence() throws {
        let (node, isPaused) = (pick(voters), pick([true, false, false]))
        if isPaused { try ask(.standby(.pause(true))) { $0.policy.areStandbysPaused } }
        stop(node)
        defer { start(node) }
        try pass(isPaused ? Self.delay * 2 : .seconds(1))
        if isPaused {
            try ask(.standby(.pause(false))) { !$0.policy.areStandbysPaused }
        } else if pick([true, false, false]) {
            return
        }
        try awaitReplacement(of: node)
    }

    private func awaitReplacement(of node: SimulatedNode) throws {
        guard !node.settings.environment.isWitness else { return try pass(Self.delay * 2) }
        if pick([true, false]) {
            var chosen: SimulatedNode?
            try wait("L18", "no standby replaces node \(node.id)") {
                guard let next = leader?.node?.withStatus(\.configuration), next.member(node.id)?.isStandby == true
                else { return false }
                chosen = world.nodes.first { $0.isUp && next.isVoter($0.id) && next.member($0.id)?.isStandby == true }
                return true
            }
            if let chosen {
                try pass(.milliseconds(pick([0, 1, 3])))
                stop(chosen)
                try pass(pick([.seconds(1), Self.delay * 2]))
                start(chosen)
            }
        }
        try wait("L18", "no standby has replaced node \(node.id)") {
            members?.isJoint == false && voters.count(where: \.isUp) == world.profile.nodeCount
        }
    }

    func dieWhileRejoining() throws {
        let node = pick(voters)
        try damage(node)
        try pass(.milliseconds(pick([100, 400, 800])))
        stop(node)
        try awaitReplacement(of: node)
        start(node)
    }

    /// I42: a removal is final, whenever it comes.
    func removeWhileRejoining() throws {
        let node = pick(voters)
        try damage(node)
        try pass(.milliseconds(pick([0, 200, 400, 800])))
        try ask(.membership(.remove(node.id))) { !$0.contains(node.id) }
        removed.insert(node.id)
        try pass(Self.delay * 2)
    }
}
