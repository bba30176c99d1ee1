internal import Logging

/// Writes snapshots in parallel to the node. The Applier takes the view of the state; this writes it out, on a loop of
/// its own.
final class SnapshotBuilder: Sendable {
    private struct State: Sendable {
        /// The newest build that was aborted. All earlier ones are aborted, too.
        var aborted: UInt64 = 0
        var newest: UInt64 = 0
        var hasStopped = false
        /// The builds that wait for their turn on the loop, which other nodes may share.
        var waiting: [UInt64: Block] = [:]
        var isWriting = false
        var afterWriting: Block?
    }

    let store: any SnapshotStore
    /// Nil if nobody reads it, or if the state is in files.
    let progress: SnapshotProgress?
    private let builds: any Loop
    private let reads: any Loop
    private let state = Locked(State())

    /// - Parameters:
    ///   - builds: The loop on which snapshots are written. It is busy during a build.
    ///   - reads: The loop on which a snapshot is read for a state machine in memory.
    ///   - hasOwnFiles: Whether the state machine may wait for a disk while it writes a snapshot.
    init(store: any SnapshotStore, builds: any Loop, reads: any Loop, hasOwnFiles: Bool = false) {
        progress = hasOwnFiles ? nil : (store as? any ProgressReportingStore)?.progress
        self.store = store
        self.builds = builds
        self.reads = reads
    }

    /// Thrown into the state machine's write function if the snapshot is no longer needed.
    private struct Aborted: Error {}

    /// All that a snapshot holds.
    struct Source: Sendable {
        let view: StateSnapshot
        let front: SnapshotFront
        let last: LogID
        let configuration: ClusterConfiguration
        let configurationID: LogID
        let clusterGenerationID: UInt64?
    }

    func build(_ id: SnapshotID, of source: Source, _ node: MessageQueue<Message>) {
        enqueue { [self] number in
            do {
                node.post(.local(.snapshotBuilt(try write(number, id, source) { try store.begin(.own) })))
            } catch is Aborted {
                node.post(.local(.snapshotFailed(id, .snapshotAborted)))
            } catch {
                node.post(.local(.snapshotFailed(id, RaftError(error, or: .snapshotFailed))))
            }
        }
    }

    /// Writes a state that a repair replaces, or logs why it cannot.
    ///
    /// The repair does not wait for it. The copy is only evidence: the other members have the right state, and this one keeps
    /// its own snapshots until it has restored theirs. A full disk must not keep a member out of service for that.
    func setAside(_ id: SnapshotID, logger: Logger?, takeSource: () throws -> Source) {
        @Sendable func report(_ reason: String) {
            logger?.error("the repair goes on without a copy of the replaced state: \(reason)")
        }
        guard let store = store.replacedStateStore else {
            return report("the snapshot store has no replacedStateStore")
        }
        let source: Source
        do { source = try takeSource() } catch { return report("\(error)") }
        enqueue { [self] number in
            do {
                _ = try write(number, id, source, begin: store.beginReplacedState)
                logger?.warning("the state after entry \(source.last.index) is set aside in \(store.replacedStatePath)")
            } catch {
                report("\(store.replacedStatePath) was not written: \(error)")
            }
        }
    }

    private func enqueue(_ work: @escaping @Sendable (_ number: UInt64) -> Void) {
        let number = state.withLock { state in
            state.newest += 1
            return state.newest
        }
        let job = Block { work(number) }
        state.withLock { if !$0.hasStopped { $0.waiting[number] = job } }
        builds.post(
            Block { [self] in
                run(number)
                let next = state.withLock { state in
                    state.isWriting = false
                    return state.afterWriting.take()
                }
                next?.activate()
            })
    }

    /// The view of the state is released when this returns.
    @inline(never)
    private func run(_ number: UInt64) {
        let job = state.withLock { state in
            state.isWriting = state.waiting[number] != nil
            return state.waiting.removeValue(forKey: number)
        }
        job?.activate()
    }

    private func write(
        _ number: UInt64, _ id: SnapshotID, _ source: Source, begin: () throws -> any SnapshotWriter
    ) throws -> SnapshotManifest {
        try check(number)
        let front = source.front.encoded
        let writer = try begin()
        do {
            if !front.isEmpty { try writer.write(front[...]) }
            var failure: (any Error)?
            try encode(source.view) { bytes in
                do {
                    try check(number)
                    try writer.write(bytes)
                } catch {
                    failure = failure ?? error
                    throw error
                }
            }
            // The program's code may have ignored it.
            if let failure { throw failure }
            try check(number)
            let manifest = SnapshotManifest(
                id: id, last: source.last, configuration: source.configuration, configurationID: source.configurationID,
                bootstrap: source.clusterGenerationID, byteCount: writer.byteCount, checksum: writer.checksum,
                sessionBytes: UInt64(front.count))
            try writer.commit(manifest)
            return manifest
        } catch {
            writer.abandon()
            throw error
        }
    }

    private func encode(_ view: StateSnapshot, to sink: (ArraySlice<UInt8>) throws -> Void) throws {
        progress?.beginEncoding()
        defer { progress?.endEncoding() }
        try view.write { bytes in
            progress?.endEncoding()
            defer { progress?.beginEncoding() }
            try sink(bytes)
        }
    }

    private func check(_ number: UInt64) throws {
        if state.withLock({ $0.hasStopped || number <= $0.aborted }) { throw Aborted() }
    }

    /// Runs other long work on a copy of the state. It should end early once ``hasStopped``.
    func betweenBuilds(_ work: @escaping @Sendable () -> Void) {
        builds.post(
            Block { [progress] in
                // A build waits for it.
                progress?.beginEncoding()
                work()
                progress?.endEncoding()
            })
    }

    var hasStopped: Bool { state.withLock { $0.hasStopped } }

    func abort() { state.withLock { $0.aborted = $0.newest } }

    /// Ends the current build early, and drops those that have not begun.
    func stop() {
        // Their views are released outside the lock.
        _ = state.withLock { state in
            state.hasStopped = true
            defer { state.waiting = [:] }
            return state.waiting
        }
    }

    /// Calls `body` once no view of the state is in use. Call it once, after ``stop()``.
    func afterBuilds(_ body: @escaping @Sendable () -> Void) {
        let isWriting = state.withLock { state in
            if state.isWriting { state.afterWriting = Block(body) }
            return state.isWriting
        }
        if !isWriting { body() }
    }

    /// Opens a snapshot that is to be restored. If `isInline` is true, reads all of it first, because the loop of an
    /// inline state machine must not wait for a disk.
    func read(
        _ manifest: SnapshotManifest, isInline: Bool,
        completion: @escaping @Sendable (Result<any SnapshotReader, RaftError>) -> Void
    ) {
        reads.post(
            Block { [store] in
                do {
                    let reader = try store.reader(of: manifest.id)
                    guard isInline else { return completion(.success(reader)) }
                    var contents = SnapshotContents(reader)
                    completion(.success(SnapshotInMemory(manifest: manifest, bytes: try contents.all())))
                } catch {
                    completion(.failure(RaftError(error, or: .storage)))
                }
            })
    }
}
