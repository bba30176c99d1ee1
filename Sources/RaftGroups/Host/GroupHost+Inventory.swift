internal import Raft

// Finds out whether this host holds all its data and votes, so that the next one may be stopped. An emptied host cannot
// tell that from its own disk: only the leaders know which groups name it.

/// What a host has found out about the groups of which it has no replica.
struct Inventory {
    /// Why this host does not count for a group.
    enum Lack: Equatable, CustomStringConvertible {
        /// A read at the replica finds out when it has caught up.
        case catchingUp
        case other(String)

        var description: String {
            switch self {
            case .catchingUp: "its replica is catching up"
            case .other(let text): text
            }
        }
    }

    struct Item {
        let name: String
        let reason: Lack?
    }

    /// The names that it has to ask about, or that their leaders expect here, with the reason. Those without one do not
    /// count until they are answered.
    fileprivate var open: [String: String?] = [:]
    fileprivate var isBegun = false
    /// The beat since which this host has reached at least half of the others, and whether that has been for long enough.
    fileprivate var connectedSince: Int?
    fileprivate var isHeard = false
    fileprivate var questionCount = 0
    /// Where the next scan goes on, so that all names get their turn.
    fileprivate var position = 0

    private static let maximumCount = 100_000

    /// A member of a group calls the hosts that its configuration names.
    mutating func noteCall(about name: String, isLikelyNeeded: Bool = true) {
        guard open[name] == nil, open.count < Self.maximumCount, FoundingRules.fault(ofName: name) == nil else {
            return
        }
        open[name] = .some(isLikelyNeeded ? "it has no replica" : nil)
    }
}

extension GroupHost {
    private static var maximumQuestionCount: Int { 256 }

    /// Why a replica does not count; nil if it does.
    ///
    /// - Parameter grace: how long a sound replica may be without a leader.
    func lack(of replica: Replica, _ summary: ReplicaSummary, now: Instant, grace: Duration) -> Inventory.Lack? {
        if summary.hasEnded { return nil }
        // It has moved away, and is about to end.
        if !summary.isMember, replica.move == nil, replica.soundAt != nil { return nil }
        // While the source of a move runs, its group does not need the target.
        if let source = replica.move?.source, source != id, stopReason(of: replica.name) == nil,
            let peer = connections.peers[source], peer.isReachable, peer.beat?.isStalled == false
        {
            (replica.soundAt, replica.isCaughtUp, replica.transport.hasReceivedSnapshot) = (now, true, false)
            return nil
        }
        guard summary.role != .stopped, summary.hasLeader else {
            // Groups begin, end and change their leaders all the time on sound hosts.
            if let soundAt = replica.soundAt, now - soundAt < grace, stopReason(of: replica.name) == nil { return nil }
            replica.isCaughtUp = false
            return .other(summary.role == .stopped ? "its replica does not run" : "it knows no leader")
        }
        let reason = lack(ofLed: replica, summary)
        replica.soundAt = reason == nil ? now : nil
        return reason
    }

    private func lack(ofLed replica: Replica, _ summary: ReplicaSummary) -> Inventory.Lack? {
        if replica.move != nil || summary.role == .learner && isPlanned(replica.name) {
            return .other("its replica is being filled")
        }
        if let reason = summary.lackOfVote { return .other(reason) }
        if summary.isFull { return .other("its disk is full") }
        if exchange(&replica.transport.hasReceivedSnapshot, with: false) { replica.isCaughtUp = false }
        // A group rests only when all members that answer have everything.
        if summary.isResting { replica.isCaughtUp = true }
        return replica.isCaughtUp ? nil : .catchingUp
    }

    /// Asks about what is in doubt, and returns in how many groups this host lacks something, and why it is not ready.
    func takeInventory(_ lacking: [Inventory.Item]) -> (count: Int, reason: String?) {
        noteConnections()
        if !inventory.isBegun {
            inventory.isBegun = true
            for name in settings.layout?.names ?? [] { inventory.noteCall(about: name) }
        }
        for name in inventory.open.keys where replicas[name] != nil { inventory.open.removeValue(forKey: name) }
        let all =
            lacking + inventory.open.map { Inventory.Item(name: $0.key, reason: $0.value.map(Inventory.Lack.other)) }
        if !inventory.open.isEmpty || !isOverloaded && lacking.contains(where: { $0.reason == .catchingUp }) {
            inquire(all.sorted { $0.name < $1.name })
        }
        let counted = all.lazy.filter { $0.reason != nil }
        if let first = counted.min(by: { $0.name < $1.name }), let reason = first.reason, case let count = counted.count
        {
            return (count, "in group \(first.name), \(reason)" + (count > 1 ? "; \(count) groups lack this host" : ""))
        }
        if lacksDeletedNames { return (0, "it is learning the names of deleted groups") }
        guard isStarted else { return (0, "it is starting") }
        guard settings.layout == nil, !inventory.isHeard else { return (0, nil) }
        return (0, inventory.connectedSince == nil ? "it reaches too few other hosts" : "it is starting")
    }

    private func inquire(_ all: [Inventory.Item]) {
        for _ in all.indices where inventory.questionCount < Self.maximumQuestionCount {
            inventory.position = (inventory.position + 1) % all.count
            let item = all[inventory.position]
            guard let replica = replicas[item.name] else {
                ask(about: item.name)
                continue
            }
            if item.reason == .catchingUp, !isOverloaded { read(replica) }
        }
    }

    /// Without a layout, only their calls tell this host of the groups that it has lost.
    private func noteConnections() {
        let (peers, count) = (connections.peers.values, connections.beatCount)
        let isConnected = peers.count { $0.isReachable && connections.isCalled(by: $0.id) } * 2 >= peers.count
        inventory.connectedSince = isConnected ? inventory.connectedSince ?? count : nil
        let wait = template.maximumBackoff * 2 + template.electionTimeout.upperBound
        if let since = inventory.connectedSince, peers.isEmpty || hasLasted(count - since, wait) {
            inventory.isHeard = true
        } else if !peers.isEmpty, !isConnected, replicas.isEmpty {
            inventory.isHeard = false
        }
    }

    /// A linearizable read succeeds once the replica has applied all that was acknowledged.
    private func read(_ replica: Replica) {
        guard let node = replica.node else { return }
        inventory.questionCount += 1
        @Sendable func end(hasRead: Bool) {
            loop.post(
                Block { [self] in
                    inventory.questionCount -= 1
                    if hasRead { replica.isCaughtUp = true }
                })
        }
        node.look(.linearizable, timeout: longestTimeout) { _ in
            end(hasRead: true)
        } failure: { _ in
            end(hasRead: false)
        }
    }

    private func ask(about name: String) {
        inventory.questionCount += 1
        connections.askAll(.inquire, name) { [self] reports, _ in
            inventory.questionCount -= 1
            guard inventory.open[name] != nil else { return }
            let isPlaced = settings.movesActorGroups && !isDrained && !connections.beat.isRetired
            let claim = InventoryRules.claim(
                on: id, reports, isRequired: settings.layout?.index(of: name) != nil,
                wantedCount: isPlaced ? settings.layout?.replicaCount ?? 0 : 0)
            inventory.open[name] = claim.map(Optional.some)
        }
    }
}

/// Pure.
enum InventoryRules {
    /// Why a group needs a host that has no replica of it; nil if it does not.
    ///
    /// - Parameters:
    ///   - isRequired: whether the group must exist.
    ///   - wantedCount: the host is due to get a replica while the group has fewer voters than this.
    static func claim(on host: NodeID, _ reports: Reports, isRequired: Bool, wantedCount: Int) -> String? {
        guard let leader = EndingRules.leader(in: reports), let configuration = leader.report.configuration else {
            let isNamed = EndingRules.living(in: reports).contains { $0.report.configuration?.isVoter(host) == true }
            return isRequired || isNamed ? "it has no replica, and finds no leader" : nil
        }
        if configuration.hasEnded { return nil }
        // Also a learner: it may have been a voter whose refill was cut short.
        return configuration.contains(host) || configuration.voters.count < wantedCount ? "it has no replica" : nil
    }
}
