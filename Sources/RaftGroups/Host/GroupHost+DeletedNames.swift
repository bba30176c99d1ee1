internal import Raft
internal import RaftStorage

// Copies the names of deleted groups to every host, so that they outlive the disks that had the tombstones. A copied name only
// keeps a group from being created. It ends no replica, because it does not say which group of that name was deleted.

/// The names that a host knows to be deleted, and how many it has got from each other host.
struct DeletedNames {
    /// Since the start, names are only appended. So another host can ask for those after a position.
    fileprivate var list: [String] = []
    fileprivate var set: Set<String> = []
    fileprivate var copied: [NodeID: (run: UInt64?, count: Int)] = [:]
    /// How many names each host had when it was first heard. Later ones are on their way to all hosts alike.
    fileprivate var due: [NodeID: Int] = [:]
    fileprivate var asked: Set<NodeID> = []

    func contains(_ name: String) -> Bool { set.contains(name) }
}

extension GroupHost {
    private static var deletedPageCount: Int { 200 }

    func recallDeletedNames() {
        let own = tombstones.filter { $0.value == .deleted }.keys.sorted()
        for name in own + memory.deletedNames { noteDeleted(name) }
    }

    func noteDeleted(_ name: String) {
        guard deletedNames.set.insert(name).inserted else { return }
        deletedNames.list.append(name)
        connections.beat.deletedCount = deletedNames.list.count
    }

    func listDeletedNames(from position: Int) -> GroupReport {
        var report = GroupReport(.unknown, directory)
        report.deletedNames = Array(deletedNames.list.dropFirst(position).prefix(Self.deletedPageCount))
        return report
    }

    var lacksDeletedNames: Bool {
        connections.peers.values.contains { missingPosition(at: $0) ?? .max < deletedNames.due[$0.id] ?? .max }
    }

    /// The first name of another host that this one has not copied.
    private func missingPosition(at peer: HostConnections.Peer) -> Int? {
        guard peer.isReachable, let beat = peer.beat else { return nil }
        let count = deletedNames.copied[peer.id].flatMap { $0.run == beat.disk?.run ? $0.count : nil } ?? 0
        return count < beat.deletedCount ? count : nil
    }

    /// Called once per heartbeat interval.
    func copyDeletedNames() {
        for peer in connections.sortedPeers where !isStopping {
            if peer.isReachable, deletedNames.due[peer.id] == nil {
                deletedNames.due[peer.id] = peer.beat?.deletedCount
            }
            guard let position = missingPosition(at: peer), deletedNames.asked.insert(peer.id).inserted else {
                continue
            }
            let (host, run) = (peer.id, peer.beat?.disk?.run)
            connections.ask(host, .listDeleted(from: position), "") { [self] result in
                guard let names = try? result.get().deletedNames, !names.isEmpty, !isStopping else {
                    deletedNames.asked.remove(host)
                    return
                }
                for name in names where !deletedNames.contains(name) && FoundingRules.fault(ofName: name) == nil {
                    memory[wasDeleted: name] = true
                    noteDeleted(name)
                }
                memory.flush { [self] in
                    deletedNames.copied[host] = (run, position + names.count)
                    deletedNames.asked.remove(host)
                    copyDeletedNames()
                }
            }
        }
    }
}
