import Raft
import RaftPlatform
import RaftSimulation
import RaftStorage
import TestSupport
import Testing

@Suite("Conformance of log stores", .heavy)
struct LogStoreConformanceTests {
    typealias Check = LogStoreConformance.Check

    @Test("The in-memory log passes every check", arguments: Check.allCases)
    func memory(check: Check) {
        let conformance = LogStoreConformance {
            let store = MemoryLogStore()
            return .init { store }
        }
        #expect(conformance.violation(of: check) == nil)
    }

    @Test("The log on a simulated disk passes every check, also after power failures", arguments: Check.allCases)
    func simulated(check: Check) {
        let lives = Locked(RandomSource(seed: 5))
        let conformance = LogStoreConformance {
            let disk = SimulatedFileSystem()
            let open = Self.opener(disk, "/data", lives)
            return .init(
                crash: { lives.withLock { disk.crash(using: &$0) } },
                fill: { disk.limitCapacity($0 ? disk.byteCount : nil) },
                open: open)
        }
        #expect(conformance.violation(of: check) == nil)
    }

    @Test("The log on real files passes every check", arguments: Check.allCases)
    func files(check: Check) throws {
        let lives = Locked(RandomSource(seed: 6))
        var template = Array("/tmp/swift-raft-XXXXXX".utf8CString)
        let root = try template.withUnsafeMutableBufferPointer {
            String(cString: try #require(mkdtemp($0.baseAddress!)))
        }
        defer { removeTree(root) }
        let places = Locked(0)
        let conformance = LogStoreConformance {
            let number = places.withLock { places in
                places += 1
                return places
            }
            return .init(open: Self.opener(POSIXFileSystem(), "\(root)/\(number)", lives))
        }
        #expect(conformance.violation(of: check) == nil)
    }

    /// Opens the log of a directory, and releases the directory before the next opening.
    private static func opener(
        _ files: some StorageFileSystem, _ path: String, _ lives: Locked<RandomSource>
    ) -> @Sendable () throws -> any LogStore {
        let held = Locked<DataDirectory?>(nil)
        return {
            try held.withLock { held in
                held?.close()
                held = nil
                let directory = try lives.withLock {
                    try DataDirectory.open(
                        path, cluster: "c", node: 1, mode: .create, fileSystem: files, using: &$0)
                }
                held = directory
                return try SegmentedLog(directory: directory, segmentBytes: 64 << 10)
            }
        }
    }

    private func removeTree(_ path: String) {
        let files = POSIXFileSystem()
        for name in (try? files.list(path)) ?? [] {
            let child = "\(path)/\(name)"
            if (try? files.kind(of: child)) == .directory { removeTree(child) } else { unlink(child) }
        }
        rmdir(path)
    }

    @Test(
        "A store that violates one requirement fails the check for it, with a description", arguments: Check.allCases
    )
    func broken(check: Check) throws {
        let conformance = LogStoreConformance {
            let store = BrokenStore(check)
            return .init(crash: { store.crash() }, fill: { store.isFull = $0 }, open: { store })
        }
        let violation = try #require(conformance.violation(of: check))
        #expect(violation.check == check)
        #expect(violation.description.hasPrefix("\(check.rawValue): "))
        #expect(violation.description.count > check.rawValue.count + 20)
    }

    @Test("A store that cuts a number or reports a wrong size fails a check", arguments: InexactStore.Bug.allCases)
    fileprivate func inexact(bug: InexactStore.Bug) throws {
        let conformance = LogStoreConformance {
            let store = InexactStore(bug)
            return .init { store }
        }
        let violation = try #require(conformance.violation(of: bug.check))
        #expect(violation.description.contains("byteCount") == (bug.check == .bigBatches))
    }

    @Test("Running all checks reports exactly the violated requirements")
    func together() {
        let conformance = LogStoreConformance {
            let store = BrokenStore(.hardState)
            return .init { store }
        }
        let broken = conformance.violations().map(\.check)
        #expect(broken.contains(.hardState) && !broken.contains(.appends) && !broken.contains(.purges), "\(broken)")
    }
}

/// An in-memory log that violates the requirement of one check.
private final class BrokenStore: LogStore {
    private struct State {
        var openCount = 0
        var readCount = 0
        var hasCrashed = false
        var isFull = false
        /// The operations received while the disk was full.
        var kept: [LogOperation] = []
        var isWriting = false
        var hasReadDuringWrite = false
    }

    private let check: LogStoreConformance.Check
    private let inner: MemoryLogStore
    private let state = Locked(State())

    init(_ check: LogStoreConformance.Check) {
        self.check = check
        inner = check == .incarnation ? MemoryLogStore(incarnation: Incarnation(rawValue: 7)) : MemoryLogStore()
    }

    var shortage: RaftError? { inner.shortage }

    func crash() { state.withLock { $0.hasCrashed = true } }

    var isFull: Bool {
        get { state.withLock { $0.isFull } }
        set { state.withLock { $0.isFull = newValue } }
    }

    func open() throws -> RecoveredLog {
        var recovered = try inner.open()
        let now = state.withLock { state in
            state.openCount += 1
            return state
        }
        switch check {
        case .emptyAtFirst: recovered.hardState.currentTerm = 1
        case .hardState: recovered.hardState.votedFor = nil
        case .termStarts: recovered.termStarts = Array(recovered.termStarts.prefix(1))
        case .configurations: recovered.configurations = []
        case .reopens where now.openCount == 4: recovered.hardState = HardState()
        case .survivesCrash where now.hasCrashed: recovered.hardState = HardState()
        case .losesNothingWhileFull where now.hasCrashed: recovered.hardState = HardState()
        case .purgeToTheTip where recovered.purged == recovered.last:
            (recovered.purged, recovered.last) = (.zero, .zero)
        default: break
        }
        return recovered
    }

    func write(_ operations: [LogOperation]) throws {
        var votes: [HardState] = []
        var wanted: [LogOperation] = []
        for operation in operations {
            switch (operation, check) {
            case (.hardState(let state), .order): votes.append(state)
            case (.truncate(let id), .truncations) where id.index > 0:
                wanted.append(.truncate(through: LogID(term: id.term, index: id.index.previous)))
            case (.purge, .purges): wanted.append(.purge(through: try inner.open().last))
            case (.reset, .resetAhead), (.reset, .resetBehind): break
            case (.append(let batch), .bigBatches) where batch.byteCount > 1 << 20:
                throw RaftError(.storage, "more than a mebibyte")
            default: wanted.append(operation)
            }
        }
        // Whether the store keeps operations that found no space.
        let isRefused = state.withLock { state in
            if state.isFull, check != .keepsWhatFindsNoRoom { state.kept += wanted }
            if !state.isFull {
                wanted = state.kept + wanted
                state.kept = []
            }
            return state.isFull
        }
        if isRefused { throw RaftError(.outOfSpace, "no room") }
        wanted += votes.reversed().map { .hardState($0) }
        guard check == .readsBesideWrites else { return try inner.write(wanted) }
        state.withLock { $0.isWriting = true }
        // Waits until a read has met a write, or gives up.
        for _ in 0..<100_000 {
            if state.withLock({ $0.hasReadDuringWrite }) { break }
            sched_yield()
        }
        try inner.write(wanted)
        state.withLock { $0.isWriting = false }
    }

    func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch {
        let now = state.withLock { state in
            state.readCount += 1
            if state.isWriting { state.hasReadDuringWrite = true }
            return state
        }
        switch check {
        case .rangeLimits: return try inner.read(from: first, through: last, maximumBytes: 1 << 30)
        case .refusals:
            return try (try? inner.read(from: first, through: last, maximumBytes: maximumBytes)) ?? entry(first, 1, [])
        case .readsBesideWrites where now.isWriting: throw RaftError(.storage, "a write is under way")
        case .appends, .anything:
            let batch = try inner.read(from: first, through: last, maximumBytes: maximumBytes)
            guard check == .appends || now.readCount == 50 else { return batch }
            return try entry(first, batch[0].id.term, Array(batch[0].payload) + [1])
        default: return try inner.read(from: first, through: last, maximumBytes: maximumBytes)
        }
    }

    private func entry(_ index: LogIndex, _ term: Term, _ payload: [UInt8]) throws -> EntryBatch {
        var builder = EntryBatch.Builder(first: index, term: term)
        builder.append(.command, payload)
        let batch = builder.finish()
        return try #require(batch)
    }

    func close() { inner.close() }
}

/// An in-memory log that is right for small numbers, or right in all but its size.
private final class InexactStore: LogStore {
    enum Bug: CaseIterable {
        case cutsCurrentTerm, roundsCurrentTerm, cutsVote, cutsSignOfVote
        case cutsPurgedTerm, cutsPurgedIndex, cutsLastTerm, cutsLastIndex
        case cutsTermStarts, cutsConfigurations, cutsIndexOfRead
        case omitsSize, countsEntries, inflatesSize, countsTruncated, countsPurged, countsReset

        var check: LogStoreConformance.Check {
            switch self {
            case .cutsCurrentTerm, .roundsCurrentTerm, .cutsVote, .cutsSignOfVote: .hardState
            case .omitsSize, .countsEntries, .inflatesSize, .countsTruncated, .countsPurged, .countsReset: .bigBatches
            default: .resetAhead
            }
        }
    }

    private let bug: Bug
    private let inner = MemoryLogStore()
    /// The bytes that were removed, but are still counted.
    private let staleBytes = Locked(0)

    init(_ bug: Bug) { self.bug = bug }

    var shortage: RaftError? { nil }

    private func cut<Number: RawRepresentable<UInt64>>(_ number: Number) -> Number {
        Number(rawValue: number.rawValue & 0xFFFF_FFFF) ?? number
    }

    func open() throws -> RecoveredLog {
        var log = try inner.open()
        switch bug {
        case .cutsCurrentTerm: log.hardState.currentTerm = cut(log.hardState.currentTerm)
        case .roundsCurrentTerm: log.hardState.currentTerm = Term(UInt64(Double(log.hardState.currentTerm.rawValue)))
        case .cutsVote: log.hardState.votedFor = log.hardState.votedFor.map(cut)
        case .cutsSignOfVote: log.hardState.votedFor = log.hardState.votedFor.map { NodeID($0.rawValue & (.max >> 1)) }
        case .cutsPurgedTerm: log.purged = LogID(term: cut(log.purged.term), index: log.purged.index)
        case .cutsPurgedIndex: log.purged = LogID(term: log.purged.term, index: cut(log.purged.index))
        case .cutsLastTerm: log.last = LogID(term: cut(log.last.term), index: log.last.index)
        case .cutsLastIndex: log.last = LogID(term: log.last.term, index: cut(log.last.index))
        case .cutsTermStarts: log.termStarts = log.termStarts.map { LogID(term: cut($0.term), index: $0.index) }
        case .cutsConfigurations:
            log.configurations = log.configurations.map { (LogID(term: $0.term, index: cut($0.index)), $1) }
        case .cutsIndexOfRead: break
        case .omitsSize: log.byteCount = 0
        case .countsEntries: log.byteCount = log.last.index.distance(above: log.purged.index)
        case .inflatesSize: log.byteCount *= 8
        case .countsTruncated, .countsPurged, .countsReset: log.byteCount += staleBytes.withLock { $0 }
        }
        return log
    }

    func write(_ operations: [LogOperation]) throws {
        for operation in operations {
            let before = try inner.open().byteCount
            try inner.write([operation])
            let removed = try before - inner.open().byteCount
            switch (operation, bug) {
            case (.truncate, .countsTruncated), (.purge, .countsPurged), (.reset, .countsReset):
                staleBytes.withLock { $0 += removed }
            default: break
            }
        }
    }

    func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch {
        try inner.read(from: bug == .cutsIndexOfRead ? cut(first) : first, through: last, maximumBytes: maximumBytes)
    }

    func close() {}
}
