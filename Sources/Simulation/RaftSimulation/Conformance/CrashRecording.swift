package import Raft
internal import RaftStorage

/// Performs operations on a data directory, and records what a start after a crash may find at every moment.
///
/// A moment is the number of changes of the disk since the start of the recording. Changes are writes, syncs, and the
/// creation, renaming and removal of files.
package final class CrashRecording {
    /// The other members, whose incarnations may be stored.
    package static let members: ClosedRange<UInt64> = 2...4

    private let disk: SimulatedFileSystem
    private let firstChange: Int
    /// The states that are possible from each moment on, in order.
    private var spans: [(from: Int, states: [ExpectedStore])] = []
    private let segmentBytes: Int
    private var incarnations: RandomSource
    private var store: OpenedStore?
    /// The number of snapshots that were written.
    private var snapshotCount: UInt64 = 0

    /// The state that the store has confirmed.
    package private(set) var expected: ExpectedStore

    /// - Parameters:
    ///   - disk: The disk after a crash.
    ///   - states: The possible states of its content. Not empty.
    ///   - isRecorded: Whether ``moments()`` will be called.
    package init(
        _ disk: SimulatedDisk, finding states: [ExpectedStore], segmentBytes: Int, seed: UInt64, isRecorded: Bool
    ) {
        self.disk = SimulatedFileSystem(disk)
        self.segmentBytes = segmentBytes
        firstChange = disk.changeCount
        incarnations = RandomSource(seed: seed)
        expected = states[0]
        spans = [(0, states)]
        if isRecorded { self.disk.beginHistory() }
    }

    private var moment: Int { disk.changeCount - firstChange }

    /// Returns for every moment the disk, the possible states, and the number of the span with these states.
    package func moments() -> [(disk: SimulatedDisk, span: Int, states: [ExpectedStore])] {
        var span = 0
        return disk.endHistory().enumerated().map { moment, disk in
            while span + 1 < spans.count, spans[span + 1].from <= moment { span += 1 }
            return (disk, span, spans[span].states)
        }
    }

    private var running: OpenedStore {
        get throws {
            guard let store else { throw CrashStateFault("the script uses a store that is not open") }
            return store
        }
    }

    /// Runs `body`. A crash during it may leave any of the states `during`. After it, the returned state is expected.
    private func change(_ during: [ExpectedStore], _ body: () throws -> ExpectedStore) throws {
        let before = moment
        expected = try body()
        if moment > before {
            spans.append((before + 1, during + [expected]))
        } else if let newest = spans.last, newest.from == moment {
            spans.removeLast()
        }
        spans.append((moment, [expected]))
    }

    // MARK: Operations of a node

    /// Starts a node for the first time, in a new directory.
    package func found(at path: String) throws {
        store?.close()
        disk.settle()
        expected = ExpectedStore(path: path)
        spans.append((moment, [expected]))
        try start()
    }

    /// Opens the directory, reads all data, and checks that it is one of the possible states.
    package func start() throws {
        let states = spans.last?.states ?? [expected]
        try change(states) {
            let isMade = !states.contains { $0.incarnation == nil }
            let opened: OpenedStore
            do {
                opened = try OpenedStore(
                    disk, expected.path, mode: isMade ? .existing : .create, segmentBytes: segmentBytes,
                    incarnations: &incarnations)
            } catch {
                throw CrashStateFault("the start failed: \(error)")
            }
            store = opened
            let found: FoundStore
            do { found = try opened.found(members: Self.members.map { NodeID($0) }) } catch {
                throw CrashStateFault("the data cannot be read: \(error)")
            }
            guard var state = states.first(where: { $0.difference(from: found) == nil }) else {
                let why = states.last.flatMap { $0.difference(from: found) } ?? "no state was expected"
                throw CrashStateFault(
                    "the data matches none of the \(states.count) possible states; difference from the last one: \(why)"
                )
            }
            state.incarnation = found.incarnation
            state.leftovers = state.leftovers.filter(found.snapshots.contains)
            return state
        }
    }

    /// Ends the process, but not the machine, and starts the node again.
    package func restart() throws {
        store?.close()
        disk.killProcess()
        try start()
    }

    package func write(_ operations: [LogOperation]) throws {
        try change(expected.states(during: operations)) {
            try running.log.write(operations)
            var after = expected
            for operation in operations { after.perform(operation) }
            return after
        }
    }

    /// Performs a write during which a sync fails. The process must then end, and starts again.
    package func writeFailing(_ operations: [LogOperation]) throws {
        let during = expected.states(during: operations)
        let before = moment
        disk.failNext(.sync, at: ".segment")
        do {
            try write(operations)
            disk.clearFaults()
        } catch is RaftError {
            spans.append((before + 1, during))
        }
        try restart()
    }

    /// Writes a snapshot with this number of bytes.
    package func snapshot(_ origin: SnapshotOrigin, through last: LogID, byteCount: Int) throws {
        snapshotCount += 1
        let number = snapshotCount
        let state = (0..<byteCount).map { UInt8(truncatingIfNeeded: UInt64($0) &* 31 &+ number &* 7) | 1 }
        let manifest = SnapshotManifest(
            id: SnapshotID(builder: expected.incarnation ?? Incarnation(rawValue: 1), number: number), last: last,
            configuration: try ClusterConfiguration(voters: [.init(id: OpenedStore.node, address: "a:1")]),
            configurationID: LogID(term: 0, index: 1), bootstrap: 1, byteCount: UInt64(byteCount),
            checksum: SnapshotChecksum.of(state[...]))
        try change([expected]) {
            let writer = try running.snapshots.begin(origin)
            try writer.write(state[...])
            try writer.commit(manifest)
            var after = expected
            after.add(manifest)
            return after
        }
    }

    package func prune(endingBefore index: LogIndex) throws {
        var after = expected
        after.prune(endingBefore: index)
        var during = after
        during.leftovers += expected.snapshots.filter { !after.snapshots.contains($0) }
        try change([expected, during]) {
            try running.snapshots.prune(endingBefore: index)
            after.leftovers = []
            return after
        }
    }

    /// Stores the incarnation of another member.
    package func meet(_ node: NodeID, _ lifetime: Incarnation) throws {
        try change([expected]) {
            try running.peers.remember(lifetime, of: node)
            var after = expected
            after.peers[node] = lifetime
            return after
        }
    }

    /// Creates entries after `last`. None of their bytes is zero, because a lost sector cannot be distinguished from
    /// one with only zeros.
    package static func entries(
        behind last: LogID, _ term: Term, sizes: [Int], kind: EntryKind = .command
    ) -> LogOperation {
        var builder = EntryBatch.Builder(first: last.index.next, term: max(term, last.term))
        for (position, size) in sizes.enumerated() {
            let byte = UInt8(truncatingIfNeeded: last.index.rawValue &* 7 &+ UInt64(position) &* 31) | 1
            builder.append(kind, [UInt8](repeating: byte, count: size))
        }
        guard let batch = builder.finish() else { return .truncate(through: last) }
        return .append(batch)
    }
}

/// An error that must not occur after a crash.
struct CrashStateFault: Error, Hashable, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}
