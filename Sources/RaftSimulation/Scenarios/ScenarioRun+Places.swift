internal import Raft

// Runs the statements, and checks the conditions, about zones, witnesses, copies, timers and versions.

extension ScenarioRun {
    func start(_ set: NodeSet, with options: [StartOption]) throws {
        for id in try resolve(set) {
            guard !world.node(id).isUp else { throw Untrue(reason: "node \(id) is running; crash it first") }
            world.start(id, with: options)
        }
    }

    func make(_ change: LastingChange) throws {
        if case .distance(_, let (first, second)?) = change {
            for zone in [first, second] where !world.settings.places.values.contains(where: { $0.zone == zone }) {
                throw Untrue(reason: "no node is in zone \(zone)")
            }
        }
        world.make(change)
    }

    // MARK: Copies

    /// Returns why an acknowledged write of this name is not where it should be, or nil if all of them are.
    func misplacement(ofWrites name: String, _ whereabouts: Whereabouts) throws -> String? {
        guard let calls = world.calls[name], calls.contains(where: { $0.serial != nil }) else {
            throw Untrue(reason: "write \(name) does not exist")
        }
        let committed = world.checker.committed
        for call in calls where call.state == .ok {
            guard let index = call.index, index.rawValue <= committed.count else { return "\(name) is not committed" }
            if let reason = try misplacement(of: committed[Int(index.rawValue) - 1].id, whereabouts) { return reason }
        }
        return nil
    }

    /// Returns why an entry is not where it should be, or nil if it is. Asks the disks, and no node.
    func misplacement(of entry: LogID, _ whereabouts: Whereabouts) throws -> String? {
        let holders = world.settings.ids.filter { !world.settings.witnesses.contains($0) && holds(entry, $0) }
        switch whereabouts {
        case .disks(let set, let isExact):
            let wanted = Set(try resolve(set))
            if isExact ? wanted == Set(holders) : wanted.isSubset(of: holders) { return nil }
            return "entry \(entry) is on the disks of \(holders)"
        case .zones(let count):
            let zones = Set(holders.compactMap { world.settings.places[$0]?.zone })
            return zones.count >= count ? nil : "entry \(entry) is in the zones \(zones.sorted())"
        }
    }

    /// Whether the entry is in the node's durable log, or in a durable snapshot.
    private func holds(_ entry: LogID, _ id: NodeID) -> Bool {
        let checker = world.node(id).checker
        guard let prefix = checker.known[entry] else { return false }
        return prefix == checker.snapshotPrefix(at: entry.index, on: id) ?? checker.mirrors[id]?.prefix(at: entry.index)
    }
}

extension PlaceAttribute {
    /// Returns what the status says instead, or nil if it agrees.
    func mismatch(in status: NodeStatus) -> String? {
        guard let configuration = status.configuration else { return "has no configuration" }
        let policy = configuration.policy
        func compare(_ have: [NodeID]?, _ want: [NodeID], _ what: String) -> String? {
            have == want ? nil : "\(what) \(have?.description ?? "unknown")"
        }
        switch self {
        case .zone(let id, let zone):
            guard let member = configuration.member(id) else { return "node \(id) is not a member" }
            return member.zone == zone ? nil : "zone of \(id) \(member.zone ?? "none")"
        case .witnesses(let ids): return compare(configuration.members.filter(\.isWitness).map(\.id), ids, "witnesses")
        case .copies(let count): return policy.durableZones == count ? nil : "copies \(policy.durableZones)"
        case .recordedTimeout(let comparison, let time):
            let recorded = policy.timing?.electionTimeout.lowerBound
            return comparison.holds(UInt64(recorded?.nanoseconds ?? 0), UInt64(time.nanoseconds))
                ? nil : "recorded timeout \(recorded?.description ?? "none")"
        case .clusterVersion(let version):
            return policy.version.rawValue == version ? nil : "cluster version \(policy.version)"
        case .applicationVersion(let version):
            return policy.applicationVersion == version ? nil : "application version \(policy.applicationVersion)"
        case .holders(let ids): return compare(status.copies?.holders, ids, "holders")
        case .absent(let ids): return compare(status.copies?.absent, ids, "absent")
        case .catchingUp(let ids): return compare(status.copies?.catchingUp, ids, "catching up")
        }
    }
}
