internal import DequeModule
internal import Raft
internal import RaftTransport

/// The watches that wait for memory. Those of one connection wait as one call, so that its reads get their turns, too.
final class WatchMemoryQueue: Sendable {
    typealias Resume = @Sendable (Watcher, MemoryTurn) -> Void

    /// A connection has an entry while its wait is open.
    private let waiting = Locked<[ObjectIdentifier: Deque<Watcher>]>([:])

    /// - Parameter resume: called on any thread, unless the connection ends. Must be the same for all watches.
    func add(_ watcher: Watcher, _ memory: MemoryShare, resume: @escaping Resume) {
        let isFirst = waiting.withLock { waiting in
            defer { waiting[ObjectIdentifier(memory), default: []].append(watcher) }
            return waiting[ObjectIdentifier(memory)] == nil
        }
        if isFirst { wait(memory, resume) }
    }

    private func wait(_ memory: MemoryShare, _ resume: @escaping Resume) {
        memory.wait(call: 0) { [self] result in
            let (id, turn) = (ObjectIdentifier(memory), try? result.get())
            let (watcher, hasMore) = waiting.withLock { waiting in
                let watcher = waiting[id]?.popFirst()
                if turn == nil || waiting[id]?.isEmpty == true { waiting[id] = nil }
                return (watcher, waiting[id] != nil)
            }
            if hasMore { wait(memory, resume) }
            if let watcher, let turn { resume(watcher, turn) }
        }
    }

    /// Forgets the watches that have ended.
    func removeEnded() {
        waiting.withLock { waiting in waiting = waiting.mapValues { $0.filter { !$0.stream.isEnded } } }
    }
}
