internal import Raft

/// The actor that copies the names of deleted groups from every other host, so that they outlive the disks that had the
/// tombstones.
///
/// A copied name only keeps a group from being created. It ends no replica, because it does not say which group of that
/// name was deleted.
actor DeletedNames: HostActor {
    enum Message: Sendable {
        case start(tombstones: [String])
        case add(String)
        case tick
    }

    /// How far the list of another host is copied. That host makes a new list in each run.
    private struct Cursor {
        let run: UInt64?
        let position: Int
    }

    private static let pageCount = 200

    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let context: HostContext
    /// Since the start, names are only appended. So another host can ask for those after a position.
    private var list: [String] = []
    private var set: Set<String> = []
    private var copied: [NodeID: Cursor] = [:]
    /// How many names each host had when it was first heard. Later ones are on their way to all hosts alike.
    private var due: [NodeID: Int] = [:]
    private var asked: Set<NodeID> = []

    init(_ context: HostContext) {
        self.context = context
        unownedExecutor = context.executor.asUnownedSerialExecutor()
    }

    func receive(_ message: Message) {
        switch message {
        case .start(let tombstones): for name in tombstones + memory.deletedNames { add(name) }
        case .add(let name): add(name)
        case .tick: copyFromAll()
        }
    }

    nonisolated func contains(_ name: String) -> Bool { onLoop { $0.set.contains(name) } }

    nonisolated func page(from position: Int) -> [String] {
        onLoop { Array($0.list.dropFirst(position).prefix(Self.pageCount)) }
    }

    /// Whether this host lacks names that another one had when it was first heard.
    nonisolated var isIncomplete: Bool { onLoop { $0.lacksDueNames() } }

    private func lacksDueNames() -> Bool {
        for peer in connections.peers.values {
            if let position = missingPosition(at: peer), position < due[peer.id] ?? .max { return true }
        }
        return false
    }

    private func add(_ name: String) {
        guard set.insert(name).inserted else { return }
        list.append(name)
        connections.beat.deletedCount = list.count
    }

    /// The first name of another host that this one has not copied.
    private func missingPosition(at peer: HostConnections.Peer) -> Int? {
        guard peer.isReachable, let beat = peer.beat else { return nil }
        let count = copied[peer.id].flatMap { $0.run == beat.disk?.run ? $0.position : nil } ?? 0
        return count < beat.deletedCount ? count : nil
    }

    private func copyFromAll() {
        guard !phase.isStopping else { return }
        for peer in connections.sortedPeers {
            if peer.isReachable, due[peer.id] == nil { due[peer.id] = peer.beat?.deletedCount }
            guard let position = missingPosition(at: peer), !asked.contains(peer.id) else { continue }
            copyPage(from: peer.id, at: Cursor(run: peer.beat?.disk?.run, position: position))
        }
    }

    private func copyPage(from host: NodeID, at cursor: Cursor) {
        asked.insert(host)
        ask(host, .listDeleted(from: cursor.position), "") { [self] result in
            guard let names = try? result.get().deletedNames, !names.isEmpty, !phase.isStopping else {
                asked.remove(host)
                return
            }
            for name in names where !set.contains(name) && FoundingRules.fault(ofName: name) == nil {
                memory[wasDeleted: name] = true
                add(name)
            }
            flushMemory { [self] in
                copied[host] = Cursor(run: cursor.run, position: cursor.position + names.count)
                asked.remove(host)
                copyFromAll()
            }
        }
    }
}
