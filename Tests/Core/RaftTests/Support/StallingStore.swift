import RaftPlatform

@testable import Raft

/// An in-memory log whose disk hangs for as long as a test wants.
final class StallingStore: LogStore {
    private let inner = MemoryLogStore()
    private let state = Locked<(isStalled: Bool, shortage: RaftError?)>((false, nil))

    func stall() { state.withLock { $0.isStalled = true } }
    func resume() { state.withLock { $0.isStalled = false } }
    func fill() { state.withLock { $0.shortage = RaftError(.outOfSpace, "the disk of this test is full") } }

    func open() throws -> RecoveredLog { try inner.open() }
    func write(_ operations: [LogOperation]) throws {
        while state.withLock({ $0.isStalled }) { usleep(200) }
        try inner.write(operations)
    }
    func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch {
        try inner.read(from: first, through: last, maximumBytes: maximumBytes)
    }
    var shortage: RaftError? { state.withLock { $0.shortage } }
    func close() { inner.close() }
}
