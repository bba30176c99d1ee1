import Raft
import RaftProtocol
import TestSupport
import Testing

@testable import RaftProcess

@Suite("Reading snapshots as an operator")
struct SnapshotReadsTests {
    private let loop = HandLoop()
    private let store = MemorySnapshotStore()
    private let reads: SnapshotReads

    init() { reads = SnapshotReads(store, on: loop) }

    private static func id(_ number: UInt64) -> SnapshotID {
        SnapshotID(builder: Incarnation(rawValue: 5), number: number)
    }

    private func add(_ number: UInt64, _ count: Int = 10) throws {
        let state = (0..<count).map { UInt8(truncatingIfNeeded: $0 &+ Int(number)) }
        let writer = try store.begin(.own)
        try writer.write(state[...])
        try writer.commit(
            SnapshotManifest(
                id: Self.id(number), last: LogID(term: 3, index: LogIndex(number)),
                configuration: try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")]),
                configurationID: LogID(term: 0, index: 1), bootstrap: 9, byteCount: UInt64(count),
                checksum: SnapshotChecksum.of(state[...])))
    }

    private func read(_ number: UInt64, at offset: UInt64 = 0) -> Result<SnapshotPiece, RaftError>?? {
        let answer = Locked<Result<SnapshotPiece, RaftError>??>(nil)
        reads.read(Self.id(number), at: offset) { result in answer.withLock { $0 = .some(result) } }
        loop.run()
        return answer.withLock { $0 }
    }

    @Test("A snapshot arrives in chunks and ends with the last one")
    func pieces() throws {
        try add(1, SnapshotReads.pieceBytes + 7)
        let first = try #require(try read(1)??.get())
        #expect(first.bytes.count == SnapshotReads.pieceBytes && first.offset == 0 && first.manifest.id == Self.id(1))
        let second = try #require(try read(1, at: first.end)??.get())
        #expect(second.bytes.count == 7 && second.end == second.manifest.byteCount)
        #expect(try read(1, at: second.end)??.get().bytes == [])
        #expect(try read(1, at: .max)??.get().bytes == [])
        #expect(reads.openCount == 1)
    }

    @Test("A snapshot that was made for a backup can be read although newer ones have pushed it out")
    func held() throws {
        try add(1)
        reads.keepOpen(Self.id(1))
        loop.run()
        try add(2)
        try add(3)
        try store.prune(endingBefore: 0)
        #expect(try read(1)??.get().bytes.count == 10)
    }

    @Test("An open snapshot can be read to its end after its removal, unless the reader pauses for too long")
    func removed() throws {
        try add(1)
        _ = read(1)
        try store.setAside(Self.id(1))
        for _ in 0..<5 {
            loop.advance(SnapshotReads.maximumPause * 0.8)
            #expect(try read(1, at: 5)??.get().bytes.count == 5)
        }
        loop.advance(SnapshotReads.maximumPause)
        #expect(reads.openCount == 0)
        loop.advance(SnapshotReads.maximumPause)
        #expect(loop.timerCount == 0)
        let answer = try #require(read(1, at: 5))
        #expect(answer == nil, "it is gone")
    }

    @Test("Only a limited number of snapshots is open at once, and a refused reader may try again")
    func limit() throws {
        let count = UInt64(SnapshotReads.maximumOpenCount)
        for number in 1...(count + 1) { try add(number, number > count ? 10 : SnapshotReads.pieceBytes + 7) }
        for number in 1...count { #expect(try read(number)??.get().bytes.count == SnapshotReads.pieceBytes) }
        guard case .failure(let error)?? = read(count + 1) else {
            Issue.record("a snapshot above the limit was opened")
            return
        }
        #expect(error.code == .overloaded && error.message.contains("\(count) snapshots"))
        #expect(try read(1, at: UInt64(SnapshotReads.pieceBytes))??.get().bytes.count == 7)
        loop.advance(SnapshotReads.maximumPause)
        #expect(try read(count + 1)??.get().bytes.count == 10)
    }

    @Test("Any number of backups can follow each other, and none ends the reading of another")
    func finished() throws {
        let lastPiece = UInt64(SnapshotReads.pieceBytes)
        try add(1, SnapshotReads.pieceBytes + 7)
        // Two readers begin, and one of them ends.
        for offset in [0, 0, lastPiece] { _ = read(1, at: offset) }
        try store.setAside(Self.id(1))
        for number in 2...12 as ClosedRange<UInt64> {
            loop.advance(.seconds(1))
            try add(number)
            #expect(try read(number)??.get().bytes.count == 10)
            #expect(reads.openCount <= SnapshotReads.maximumOpenCount)
        }
        #expect(try read(1, at: lastPiece)??.get().bytes.count == 7)
    }

    @Test("An unreadable snapshot is reported as damaged")
    func damaged() throws {
        let reads = SnapshotReads(BrokenStore(), on: loop)
        let answer = Locked<Result<SnapshotPiece, RaftError>??>(nil)
        reads.read(Self.id(1), at: 0) { result in answer.withLock { $0 = .some(result) } }
        loop.run()
        guard case .failure(let error)?? = answer.withLock({ $0 }) else {
            Issue.record("no failure")
            return
        }
        #expect(error.code == .corrupt && reads.openCount == 0)
    }
}

private final class BrokenStore: SnapshotStore {
    func open() -> RecoveredSnapshots { RecoveredSnapshots(manifests: [], damaged: []) }
    func begin(_ origin: SnapshotOrigin) throws -> any SnapshotWriter { throw RaftError(.storage, "only read") }
    func reader(of id: SnapshotID) throws -> any SnapshotReader { throw RaftError(.corrupt, "a bit has turned over") }
    func setAside(_ id: SnapshotID) {}
    func prune(endingBefore index: LogIndex) {}
    func close() {}
}
