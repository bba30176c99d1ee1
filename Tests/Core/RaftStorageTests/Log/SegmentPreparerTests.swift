import Dispatch
import Raft
import RaftSimulation
import TestSupport
import Testing

@testable import RaftStorage

@Suite("Creating segments in advance", .heavy)
struct SegmentPreparerTests {
    private let disk = SimulatedFileSystem()
    private let loop = HeldLoop()
    private let made = Locked<[UInt64]>([])

    private func preparer(size: Int = 4096) throws -> SegmentPreparer {
        try disk.makeDirectory("/log")
        try disk.syncDirectory("/")
        return SegmentPreparer(ready: [], loop: loop) { [disk, made] number throws(RaftError) in
            made.withLock { $0.append(number) }
            return try SegmentDraft(
                number: number, size: size, incarnation: Incarnation(rawValue: 1), in: "/log", fileSystem: disk)
        }
    }

    private static let mebibyte = 1 << 20
    /// The size of the previous segment.
    private static let size = 4 * mebibyte
    private static let draft = "/log/prepare.tmp"
    private static let whole = "/log/0000000000000002.segment"
    private func length(_ path: String) -> Int? { disk.contents(of: path)?.count }

    @Test("A segment that is requested in advance is created once on the loop, and handed out")
    func ahead() throws {
        let preparer = try preparer()
        preparer.prepare(2, behind: 0, of: Self.size)
        #expect(made.withLock { $0 } == [])
        loop.run()
        loop.run()
        #expect(try preparer.take(2).number == 2)
        #expect(made.withLock { $0 } == [2])
    }

    @Test("A large segment is filled one and a half times as fast as the current one is written")
    func inStep() throws {
        let preparer = try preparer(size: 4 * Self.mebibyte)
        preparer.prepare(2, behind: 0, of: Self.size)
        loop.run()
        #expect(length(Self.draft) == Self.mebibyte)
        preparer.follow(Self.mebibyte, of: Self.size)
        loop.run()
        #expect(length(Self.draft) == Self.mebibyte * 3 / 2)
        preparer.follow(Self.mebibyte + SegmentDraft.smallestPiece / 2, of: Self.size)
        loop.run()
        #expect(length(Self.draft) == Self.mebibyte * 3 / 2, "too little for a separate sync")
        preparer.follow(Self.mebibyte * 8 / 3, of: Self.size)
        loop.run()
        #expect(length(Self.draft) == Self.mebibyte * 4 - 1 && length(Self.whole) == nil)
        preparer.follow(Self.mebibyte * 3, of: Self.size)
        loop.run()
        #expect(length(Self.draft) == nil && length(Self.whole) == Self.mebibyte * 4)
        #expect(try preparer.take(2).number == 2)
        #expect(made.withLock { $0 } == [2])
        var generator = SeededGenerator(seed: 1)
        disk.crash(using: &generator)
        #expect(disk.contents(of: Self.whole)?.dropFirst(48).allSatisfy { $0 == 0 } == true)
    }

    @Test("Zeros are written in small parts, and synced once for each MiB")
    func smallWrites() throws {
        try disk.makeDirectory("/log")
        var draft = try SegmentDraft(
            number: 2, size: Self.size, incarnation: Incarnation(rawValue: 1), in: "/log", fileSystem: disk)
        let before = disk.changeCount
        try draft.fill(through: 3 * Self.mebibyte + 100)
        let (writes, syncs) = (33, 3)
        #expect(disk.changeCount - before == writes + syncs)
        #expect(length(Self.draft) == 3 * Self.mebibyte + 100)
    }

    @Test("After a smaller segment the filled share counts, not the number of bytes")
    func afterSmaller() throws {
        let preparer = try preparer(size: 4 * Self.mebibyte)
        preparer.prepare(2, behind: 512, of: Self.mebibyte)
        loop.run()
        #expect(length(Self.draft) == Self.mebibyte)
        preparer.follow(Self.mebibyte / 2, of: Self.mebibyte)
        loop.run()
        #expect(length(Self.draft) == 3 * Self.mebibyte)
    }

    @Test("Segments of a new log start small and grow")
    func sizes() {
        let sizes = (2...7 as ClosedRange<UInt64>).map { Format.segmentBytes(of: $0, atMost: 64 << 20) >> 20 }
        #expect(sizes == [1, 4, 16, 64, 64, 64])
        #expect(Format.segmentBytes(of: 2, atMost: 4096) == 4096)
        #expect(Format.segmentBytes(of: .max, atMost: 64 << 20) == 64 << 20)
    }

    @Test("A segment that is needed before it is complete is finished at once, and only once")
    func completed() throws {
        let preparer = try preparer(size: 4 * Self.mebibyte)
        preparer.prepare(2, behind: Self.mebibyte, of: Self.size)
        loop.run()
        #expect(try preparer.take(2).number == 2)
        #expect(length(Self.whole) == 4 * Self.mebibyte && length(Self.draft) == nil)
        preparer.follow(3 * Self.mebibyte, of: Self.size)
        loop.run()
        #expect(made.withLock { $0 } == [2] && length(Self.draft) == nil)
    }

    @Test(
        "If the disk fills up, the unfinished segment is removed; space counts only when the whole segment fits"
    )
    func shortage() throws {
        let preparer = try preparer(size: 4 * Self.mebibyte)
        preparer.prepare(2, behind: 0, of: Self.size)
        loop.run()
        disk.limitCapacity(2 * Self.mebibyte)
        preparer.follow(3 * Self.mebibyte, of: Self.size)
        loop.run()
        #expect(preparer.shortage?.code == .outOfSpace && length(Self.draft) == nil)
        // There is space for the first part, but not for the whole segment.
        preparer.prepare(2, behind: 0, of: Self.size)
        loop.run()
        #expect(preparer.shortage?.code == .outOfSpace && length(Self.draft) == nil)
        disk.limitCapacity(nil)
        preparer.prepare(2, behind: 0, of: Self.size)
        loop.run()
        #expect(preparer.shortage == nil && length(Self.whole) == 4 * Self.mebibyte)
    }

    @Test("Closing removes an unfinished segment")
    func closedOnTheWay() throws {
        let preparer = try preparer(size: 4 * Self.mebibyte)
        preparer.prepare(2, behind: 0, of: Self.size)
        loop.run()
        preparer.close()
        preparer.follow(3 * Self.mebibyte, of: Self.size)
        loop.run()
        #expect(length(Self.draft) == nil && length(Self.whole) == nil)
    }

    @Test("A segment that was needed before the loop created it is not created again over the one in use")
    func late() throws {
        let preparer = try preparer()
        preparer.prepare(2, behind: 0, of: Self.size)
        let used = try preparer.take(2)
        try used.file.write([1, 2, 3], at: 512)
        loop.run()
        #expect(made.withLock { $0 } == [2])
        #expect(disk.contents(of: "/log/0000000000000002.segment")?[512] == 1)
    }

    @Test("A failure in advance is retried when the segment is needed, and reported only then")
    func failure() throws {
        let preparer = try preparer()
        disk.limitCapacity(100)
        preparer.prepare(2, behind: 0, of: Self.size)
        loop.run()
        let refusal = error(.outOfSpace) { _ = try preparer.take(2) }
        #expect(refusal?.message.contains("No space") == true)
        disk.limitCapacity(nil)
        #expect(try preparer.take(2).number == 2)
    }

    @Test(
        "A segment that was named but could not be opened is not created again, and the log stops with the real reason"
    )
    func unopened() throws {
        let files = FewFiles(disk)
        let store = try OpenLog(files, preparation: loop)
        files.refuses.withLock { $0 = true }
        loop.run()
        let refusal = error(.storage) { try store.log.write([.append(entries(1, term: 1, sizes: [3000, 3000]))]) }
        #expect(refusal?.message.contains("Too many open files") == true)
        store.close()
        #expect(disk.contents(of: secondSegment) != nil)
        files.refuses.withLock { $0 = false }
        let again = try OpenLog(files, preparation: loop)
        try again.log.write([.append(entries(again.recovered.last.index.next, term: 1, sizes: [3000, 3000]))])
        again.close()
    }

    @Test("Asking for free space does not wait for a segment that is being created")
    func asking() throws {
        try disk.makeDirectory("/log")
        let (begun, goOn, told) =
            (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        let (thread, asker) = (ThreadLoop(name: "segments"), ThreadLoop(name: "asker"))
        defer {
            thread.stop()
            asker.stop()
        }
        let preparer = SegmentPreparer(ready: [], loop: thread) { [disk] number throws(RaftError) in
            begun.signal()
            goOn.wait()
            return try SegmentDraft(
                number: number, size: 4096, incarnation: Incarnation(rawValue: 1), in: "/log", fileSystem: disk)
        }
        preparer.prepare(2, behind: 0, of: Self.size)
        begun.wait()
        // Every write does both, and would otherwise take as long as filling a segment.
        let shortages = Locked<[RaftError?]>([])
        asker.post(
            Block {
                let shortage = preparer.shortage
                preparer.prepare(2, behind: 0, of: Self.size)
                shortages.withLock { $0.append(shortage) }
                told.signal()
            })
        // The test's time limit does not help here: it includes the time that a busy machine needs to begin.
        let isTold = told.wait(timeout: .now() + 120) == .success
        goOn.signal()
        #expect(isTold)
        #expect(shortages.withLock { $0 } == [nil])
        #expect(try preparer.take(2).number == 2)
        preparer.close()
    }

    @Test("An existing segment is never replaced")
    func existing() throws {
        _ = try preparer()
        for number in 1...2 as ClosedRange<UInt64> {
            _ = try Segment.create(
                number: number, size: 4096, incarnation: Incarnation(rawValue: 1), in: "/log", fileSystem: disk)
        }
        let before = disk.snapshot()
        _ = error(.invariantViolated) {
            _ = try Segment.create(
                number: 1, size: 8192, incarnation: Incarnation(rawValue: 1), in: "/log", fileSystem: disk)
        }
        #expect(disk.snapshot() == before)
    }

    @Test("No segment is created after closing")
    func closed() throws {
        let preparer = try preparer()
        preparer.prepare(2, behind: 0, of: Self.size)
        preparer.close()
        loop.run()
        #expect(made.withLock { $0 } == [])
    }
}

/// Refuses to open segments, as if the process had reached its limit of open files.
private final class FewFiles: ForwardingFileSystem, @unchecked Sendable {
    let refuses = Locked(false)

    override func open(_ path: String, _ mode: OpenMode) throws(RaftError) -> any StorageFile {
        if path.hasSuffix(".segment"), refuses.withLock({ $0 }) {
            throw RaftError(.storage, "cannot open \(path): Too many open files (error 24)")
        }
        return try super.open(path, mode)
    }
}
