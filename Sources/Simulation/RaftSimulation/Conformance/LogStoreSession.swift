internal import Raft

/// A store that is being checked, with its expected content.
final class LogStoreSession {
    private let place: LogStoreConformance.Place
    private(set) var store: any LogStore
    private(set) var recovered: RecoveredLog
    private(set) var expected: ExpectedStore

    /// Opens a store in a new place.
    init(_ makePlace: () throws -> LogStoreConformance.Place) throws {
        place = try makePlace()
        store = try place.open()
        recovered = try store.open()
        expected = ExpectedStore(path: "", incarnation: recovered.incarnation)
        try check()
    }

    /// Performs operations in one write.
    func write(_ operations: LogOperation...) throws { try write(operations) }

    func write(_ operations: [LogOperation]) throws {
        try store.write(operations)
        for operation in operations { expected.perform(operation) }
    }

    /// Passes operations after those that the store has kept for lack of room. All of them must be performed.
    func write(_ operations: [LogOperation], behind kept: [LogOperation]) throws {
        try store.write(operations)
        for operation in kept + operations { expected.perform(operation) }
    }

    /// Closes the store, opens it again, and checks its content.
    func reopen() throws {
        store.close()
        try begin()
    }

    /// Like ``reopen()``, but with a crash of the machine in between, if the place supports it.
    func crash() throws {
        try place.crash?()
        try reopen()
    }

    /// Like ``crash()``, but during a write of `operations`. The store may then contain any prefix of them. The disk
    /// has room afterwards.
    func crash(during operations: [LogOperation]) throws {
        try place.crash?()
        try fill(false)
        store.close()
        try open()
        let states = expected.states(during: operations)
        expected =
            states.last { $0.hardState == recovered.hardState && $0.last == recovered.last } ?? expected
        try check()
    }

    /// Whether the place can simulate a full disk.
    var canFill: Bool { place.fill != nil }

    /// Fills the disk, or frees it again.
    func fill(_ isFull: Bool) throws { try place.fill?(isFull) }

    /// Passes operations for which there may be no room.
    ///
    /// - Returns: Whether the store reported that there is no room. False if it has performed the operations.
    func writeWithoutRoom(_ operations: [LogOperation]) throws -> Bool {
        do {
            try write(operations)
            return false
        } catch let error as RaftError where error.code == .outOfSpace {
            return true
        } catch {
            throw LogStoreMismatch(
                "a write without enough room threw \(error); it must throw outOfSpace and keep the operations")
        }
    }

    private func begin() throws {
        try open()
        try check()
    }

    private func open() throws {
        store = try place.open()
        recovered = try store.open()
    }

    func close() { store.close() }

    /// Checks that the recovered content is the expected one.
    private func check() throws {
        let found = FoundStore(
            isNew: false, incarnation: recovered.incarnation, hardState: recovered.hardState,
            purged: recovered.purged, last: recovered.last, termStarts: recovered.termStarts,
            configurations: recovered.configurations.map(\.id),
            entries: recovered.purged.index < recovered.last.index
                && recovered.last == expected.last ? try entries(after: recovered.purged.index) : [],
            snapshots: [], damagedSnapshots: [], peers: [:])
        if let difference = expected.difference(from: found) {
            throw LogStoreMismatch("the store has different content after it was opened: \(difference)")
        }
    }

    /// Checks the size that the store reported when it was opened. Nothing may have been written since.
    func checkByteCount() throws {
        var size = 0
        var next = recovered.purged.index.next
        while next <= recovered.last.index {
            let batch = try read(next, recovered.last.index, 1 << 20)
            size += batch.byteCount
            next = batch.lastIndex.next
        }
        // A store may leave out the headers of entries, or count its own headers and padding.
        let slack = 256 << 10
        guard (size / 2 - slack...size * 2 + slack).contains(recovered.byteCount) else {
            throw LogStoreMismatch(
                "`RecoveredLog.byteCount` is \(recovered.byteCount), but the kept entries have \(size) bytes; set it in open(), because it decides when the node builds a snapshot"
            )
        }
    }

    /// Reads all entries that must be readable, in pieces, and checks them.
    func checkReads(maximumBytes: Int = 3000) throws {
        let first = max(expected.purged.index, expected.base.index)
        let found = try entries(after: first, maximumBytes: maximumBytes)
        guard found.elementsEqual(expected.entries[first.distance(above: expected.base.index)...]) else {
            throw LogStoreMismatch(
                "entries \(first.next) through \(expected.last.index) differ from what was written")
        }
    }

    private func entries(after index: LogIndex, maximumBytes: Int = 64 << 10) throws -> [HeldEntry] {
        var entries: [HeldEntry] = []
        var next = index.next
        while next <= expected.last.index {
            let batch = try read(next, expected.last.index, maximumBytes)
            entries += batch.entries
            next = batch.lastIndex.next
        }
        return entries
    }

    /// Performs a read, and checks that the result respects the limits.
    func read(_ first: LogIndex, _ last: LogIndex, _ maximumBytes: Int) throws -> EntryBatch {
        let batch = try store.read(from: first, through: last, maximumBytes: maximumBytes)
        let what = "a read of entries \(first) through \(last), at most \(maximumBytes) bytes, returned"
        guard batch.firstIndex == first, batch.lastIndex <= last else {
            throw LogStoreMismatch("\(what) entries \(batch.firstIndex) through \(batch.lastIndex)")
        }
        guard batch.count == 1 || batch.byteCount <= maximumBytes else {
            throw LogStoreMismatch("\(what) \(batch.byteCount) bytes in \(batch.count) entries")
        }
        return batch
    }

    /// Checks that a read fails.
    func expectRefusal(of first: LogIndex, _ last: LogIndex, _ why: String) throws {
        guard let batch = try? store.read(from: first, through: last, maximumBytes: 1 << 20) else { return }
        throw LogStoreMismatch(
            "a read of entries \(first) through \(last) returned \(batch.firstIndex) through \(batch.lastIndex) instead of an error, although \(why)"
        )
    }

    /// Creates entries of these sizes after the last one.
    func entries(_ term: Term, _ sizes: Int..., kind: EntryKind = .command) -> LogOperation {
        CrashRecording.entries(behind: expected.last, term, sizes: sizes, kind: kind)
    }

    /// A term above the current one that neither 32 bits nor a `Double` can hold.
    var nextLargeTerm: Term { Term(max(expected.hardState.currentTerm.rawValue, (1 << 62) + 1) + 2) }

    /// Returns the id of an expected entry.
    func id(_ index: LogIndex) -> LogID { expected.id(index) }
}
