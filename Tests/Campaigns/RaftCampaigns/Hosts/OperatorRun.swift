internal import Raft
internal import RaftGroups
internal import RaftStorage

/// Operators without a plan: they create, move, delete and recover a few names at the same time, at any host, and repeat
/// nothing. Hosts come and go, need not know each other, and lose files. Any call may be refused, but no data may be lost.
final class OperatorRun: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private let world: HostSimulation
    private let ledger: GenerationLedger
    private let names = ["a", "b", "c", "d"]
    /// Whether all hosts meet at first and keep their disks, so that they can agree on each name.
    private let isAcquainted: Bool
    /// Until when each request to delete a name may take effect.
    private var deletions: [(name: String, end: Instant)] = []

    init(in world: HostSimulation) {
        (self.world, ledger, isAcquainted) = (world, GenerationLedger(world), world.pick([true, false]))
        world.hasOneHistoryPerName = false
    }

    private var running: [SimulatedHost] { world.hosts.filter(\.isAwake) }

    func run() throws {
        defer { world.end() }
        if isAcquainted {
            for host in world.hosts { host.start() }
            try pass(.seconds(3))
        } else {
            for host in world.hosts { host.strangers = Set([world.pick(world.hosts).id]).subtracting([host.id]) }
            // One host has a past of its own.
            let pioneer = world.pick(world.hosts)
            pioneer.start()
            for _ in 1...10 { try step { try operate(at: pioneer) } }
            pioneer.crash(losingPower: false)
            for host in world.hosts where host !== pioneer { host.start() }
        }
        for _ in 1...50 {
            try step {
                let host = world.pick(world.hosts)
                if host.isAwake, world.pick([true, true, false]) { try operate(at: host) } else { try disturb(host) }
            }
        }
        try finish()
    }

    private func step(_ action: () throws -> Void) throws {
        try action()
        for (name, group) in running.flatMap(\.groups) where group.node.withStatus({ $0.role == .leader }) {
            // The first group makes the log roll over, and the others are quiet.
            guard name == names[0] || world.pick([true, false, false]) else { continue }
            write(to: group.node, padding: name == names[0] ? 2000 : 0)
        }
        try pass(.milliseconds(world.pick([5, 100, 1500, 4000])))
    }

    private func write(to node: RaftNode<Chain>, padding: Int = 0) {
        let command = Chain.Command(id: world.random.next(), padding: padding)
        node.propose(command, options: ProposalOptions(timeout: .seconds(3))) { [weak self, weak node] in
            if case .success(let result) = $0, let node { self?.ledger.acknowledged(result, by: node) }
        }
    }

    private func pass(_ duration: Duration) throws {
        let end = world.scheduler.now + duration
        while world.scheduler.now < end {
            let slice = min(end - world.scheduler.now, .milliseconds(100))
            // Time passes also while no host runs.
            world.scheduler.schedule(after: slice.nanoseconds) {}
            try world.run(for: slice)
            ledger.look()
            for (name, end) in deletions where world.scheduler.now < end { ledger.noteDeletion(name) }
        }
    }

    // MARK: Operators

    private func call(
        _ text: String, at host: SimulatedHost, _ done: @escaping @Sendable (RaftError?) -> Void = { _ in }
    ) -> HostCall {
        world.say("host \(host.id): \(text)")
        return HostCall { [say = world.say, id = host.id] in
            say("host \(id): \(text): \($0.failure?.message ?? "done")")
            done($0.failure)
        }
    }

    private func operate(at host: SimulatedHost) throws {
        let (name, timeout) = (world.pick(names), Duration.milliseconds(world.pick([30, 4000, 4000])))
        let callers = [host, world.pick(running)].prefix(world.pick([1, 2]))
        let voters = host.host?.group(name)?.node.withStatus { $0.configuration?.voters } ?? []
        switch world.random.next() % 10 {
        case 0,
            1 where running.count == 1:
            let (force, number) = (world.pick([true, false]), deletions.count)
            deletions.append((name, world.scheduler.now + .seconds(15)))
            ledger.noteDeletion(name)
            let made = call("delete \(name), force: \(force)", at: host) { [weak self] error in
                if let self, error == nil { deletions[number].end = world.scheduler.now + .milliseconds(200) }
            }
            host.host?.delete(name, force: force, within: timeout, made)
        case 1...3 where !voters.isEmpty: try recover(name, at: host)
        case 4...8 where !voters.isEmpty:
            for caller in callers {
                let (source, target) = (
                    world.pick(voters), world.pick(world.hosts.filter { !voters.contains($0.id) } + [host]).id
                )
                guard source != target else { continue }
                caller.host?.move(
                    name, from: source, to: target, within: timeout,
                    call("move \(name) from \(source) to \(target)", at: caller))
            }
        default:
            for caller in callers {
                let founders = Array(
                    running.map(\.id).shuffled(using: &world.random).prefix(world.pick([1, 2, 3, 3, 3])))
                caller.host?.create(
                    name, on: founders, within: timeout, call("create \(name) on \(founders)", at: caller))
            }
        }
    }

    private func recover(_ name: String, at host: SimulatedHost) throws {
        // Hosts that have just started have connected by then.
        try pass(.seconds(3))
        guard let own = host.host?.group(name)?.node else { return }
        let voters = own.withStatus { $0.configuration?.voters ?? [] }
        host.host?.recover(name, within: .seconds(1), call("recover \(name)", at: host))
        let better = running.first { other in
            guard voters.contains(other.id), !world.wires.mute.contains(host.id),
                let node = other.host?.group(name)?.node,
                node.clusterGenerationID == own.clusterGenerationID
            else { return false }
            let (theirs, ours) = (node.status, own.status)
            return theirs.last > ours.last && theirs.durableIndex == theirs.last.index
        }
        try pass(.seconds(1))
        guard let better, let now = host.host?.group(name)?.node.clusterGenerationID, now != own.clusterGenerationID
        else { return }
        world.fail(
            "H8", "group \(name) was recovered on host \(host.id), although host \(better.id) runs and holds more")
    }

    // MARK: Faults

    private func disturb(_ host: SimulatedHost) throws {
        func note(_ text: String) { world.say("fault at host \(host.id): \(text)") }
        guard host.isAwake else {
            note("it starts")
            return host.start()
        }
        let kind = world.random.next() % 12
        if kind == 6 || kind == 7 { try rollLog(of: host) }
        let known = knownNames(of: host)
        if kind >= 4 {
            host.crash(losingPower: world.pick([true, false]))
            world.wires.mute.remove(host.id)
        }
        switch kind {
        case 0...2: try failOneByOne(around: host)
        case 3:
            note("the disk hangs until the next start")
            host.hangDisk(nanoseconds: 1_000_000_000_000)
        case 4:
            note("it cannot call")
            world.wires.mute.insert(host.id)
            host.start()
        case 5 where !isAcquainted && world.bereft == nil:
            note("the disk is lost")
            world.bereft = host.id
            ledger.lostDisk(of: host.id)
            host.loseDisk()
        case 6, 7:
            note("a segment is lost")
            startWithoutSegment(host)
            if host.isAwake, let name = known.subtracting(knownNames(of: host)).min() {
                world.fail("H9", "host \(host.id) has started, and has forgotten group \(name)")
            }
        default: note("it is down")
        }
    }

    /// The replicas of one group fail at different entries, and an operator tries a recovery at one of them.
    private func failOneByOne(around host: SimulatedHost) throws {
        guard let name = host.groups.randomElement(using: &world.random)?.name else { return }
        let members = running.filter { $0.host?.group(name) != nil }.shuffled(using: &world.random)
        for member in members {
            let isDown = world.pick([true, false])
            world.say("fault at host \(member.id): \(isDown ? "it is down" : "the state machine of \(name) fails")")
            if isDown { member.crash(losingPower: false) } else { member.failingGroups.insert(name) }
            for _ in 1...2 {
                for node in members.compactMap({ $0.host?.group(name)?.node }) { write(to: node) }
                try pass(.seconds(1))
            }
        }
        let chosen = world.pick(members)
        chosen.start()
        try recover(name, at: chosen)
    }

    /// Writes to a group of this host alone, so that the records of the others become old.
    private func rollLog(of host: SimulatedHost) throws {
        let name = "busy-\(host.id)"
        host.host?.create(name, on: [host.id], within: .seconds(1), HostCall { _ in })
        for _ in 0..<world.random.next() % 40 {
            try pass(.milliseconds(20))
            guard let node = host.host?.group(name)?.node else { continue }
            write(to: node, padding: world.settings.maximumLogBytes / 12)
            node.triggerSnapshot { _ in }
        }
    }

    private func knownNames(of host: SimulatedHost) -> Set<String> {
        guard let contents = host.host?.log.contents else { return [] }
        return Set(contents.replicas.map(\.1.name)).union(contents.tombstones.keys)
    }

    /// If the host refuses to start, its operator finds the file again.
    private func startWithoutSegment(_ host: SimulatedHost) {
        guard let path = world.pick([host.segments.first, host.segments.first, host.segments.last]),
            (try? host.fileSystem.rename(path, to: path + ".lost")) != nil
        else { return }
        host.isExcused = true
        host.start()
        host.isExcused = false
        if !host.isAwake { try? host.fileSystem.rename(path + ".lost", to: path) }
        try? host.fileSystem.syncDirectory("/data/log")
    }

    // MARK: The end

    /// Invariant H9: Every acknowledged write stays in a replica or is set aside, unless an operator deletes its
    /// generation or a disk is lost. A host that starts has forgotten no group.
    ///
    /// Invariant H10: Hosts that have met and keep their disks found a name only once.
    ///
    /// Invariant H11: Concurrent and abandoned moves leave no learner, and do not change the number of voters.
    private func finish() throws {
        world.say("no more operators")
        world.wires.mute = []
        for host in world.hosts { host.crash(losingPower: true) }
        for host in world.hosts {
            host.strangers = []
            host.start()
        }
        try pass(.seconds(25))
        if let text = ledger.loss() { throw Violation(invariant: "H9", text: text) }
        try world.wait("H8", survivorOfRecovery)
        guard isAcquainted else { return }
        for name in names where ledger.generations.values.count(where: { $0.name == name && !$0.isRecovered }) > 1 {
            throw Violation(invariant: "H10", text: "two groups were founded with the name \(name)")
        }
        try world.wait("H11", unwantedMembership)
    }

    private func survivorOfRecovery() -> String? {
        let groups = world.hosts.flatMap(\.groups)
        let ended = groups.flatMap { $0.group.node.withStatus { $0.configuration?.ancestors ?? [] } }
        return groups.first { $0.group.node.clusterGenerationID.map(ended.contains) == true }.map {
            "a replica of group \($0.name) outlives its recovery"
        }
    }

    private func unwantedMembership() -> String? {
        for (name, group) in world.hosts.flatMap(\.groups) {
            guard let members = group.node.withStatus({ $0.role == .leader ? $0.configuration : nil }),
                let generation = group.node.clusterGenerationID.flatMap({ ledger.generations[$0] }),
                members.voters.count != generation.voterCount || !members.learners.isEmpty
            else { continue }
            return "moves have left group \(name), which began with \(generation.voterCount) voters, as \(members)"
        }
        return nil
    }
}
