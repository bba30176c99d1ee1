import Foundation
import Raft
import RaftPlatform
import TestSupport
import Testing

@testable import RaftKeyValue
@testable import RaftSimulation

@Suite("Writing the state's file back to disk")
struct WriteBackTests {
    private let directory: TemporaryDirectory
    private let scheduler = Scheduler(seed: 1)
    private let loop: SimulatedLoop
    private let path: String
    /// The number of bytes that the thread is said to have written.
    private let written = Locked(0)
    /// The offsets at which chunks of the file were written back.
    private let pieces = Locked<[Int64]>([])
    private let isLost = Locked(false)

    init() throws {
        directory = try TemporaryDirectory()
        loop = SimulatedLoop(scheduler: scheduler, lifetime: ProcessLifetime(node: 1), latency: 1...1, seed: 1)
        path = directory.file("data")
        try Data(count: 5 << 19).write(to: URL(fileURLWithPath: path))
    }

    /// - Parameter whileWriting: called during the first chunk.
    private func make(result: Int32 = 0, whileWriting: @escaping @Sendable () -> Void = {}) throws -> WriteBack {
        try WriteBack(
            path, on: loop,
            system: WriteBack.System(
                writeBack: { [pieces] _, offset, _ in
                    let isFirst = pieces.withLock { pieces in
                        pieces.append(offset)
                        return pieces.count == 1
                    }
                    if isFirst { whileWriting() }
                    errno = EIO
                    return result
                }, writtenBytes: { [written] in written.withLock { $0 } }),
            whenLost: { [isLost] in isLost.withLock { $0 = true } })
    }

    /// Changes the file, and waits for the passes that follow.
    private func change(_ byteCount: Int, _ writeBack: WriteBack, usedBytes: Int = WriteBack.leastBytes) throws {
        let start = writeBack.beginChange()
        written.withLock { $0 += byteCount }
        try writeBack.changed(since: start, usedBytes: usedBytes)
        while scheduler.step() {}
    }

    @Test("A file that has become large is written back in chunks, and again only after enough new changes")
    func rounds() throws {
        let writeBack = try make()
        try change(1, writeBack)
        #expect(pieces.withLock { $0 } == [0, 1 << 20, 2 << 20])
        try change(WriteBack.roundBytes - 1, writeBack)
        #expect(pieces.withLock { $0.count } == 3)
        try change(1, writeBack)
        #expect(pieces.withLock { $0.count } == 6)
    }

    @Test("Writes to other files start no pass")
    func otherFiles() throws {
        let writeBack = try make()
        try change(1, writeBack)
        written.withLock { $0 += 10 * WriteBack.roundBytes }
        try change(1, writeBack)
        #expect(pieces.withLock { $0.count } == 3)
    }

    @Test("Writing back a small state is left to the system")
    func small() throws {
        try change(1 << 40, try make(), usedBytes: WriteBack.leastBytes - 1)
        #expect(pieces.withLock { $0 } == [])
    }

    @Test("Data written during a round is written back in another round, even without further changes")
    func afterTheLastChange() throws {
        let running = Locked<WriteBack?>(nil)
        let writeBack = try make { [written] in
            guard let writeBack = running.withLock({ $0.take() }) else { return }
            let start = writeBack.beginChange()
            written.withLock { $0 += WriteBack.roundBytes }
            try? writeBack.changed(since: start, usedBytes: WriteBack.leastBytes)
        }
        running.withLock { $0 = writeBack }
        try change(1, writeBack)
        #expect(pieces.withLock { $0 } == [0, 1 << 20, 2 << 20, 0, 1 << 20, 2 << 20])
    }

    @Test("A failed write-back is reported at once, and fails the next and all later changes")
    func failure() throws {
        let writeBack = try make(result: -1)
        try change(1, writeBack)
        #expect(isLost.withLock { $0 })
        for _ in 0..<2 {
            let error = #expect(throws: RaftError.self) { try change(1, writeBack) }
            #expect(error?.code == .storage)
            #expect(error.map { "\($0)" }?.contains(path) == true)
        }
        #expect(pieces.withLock { $0 } == [0])
    }

    @Test("On a file system that does not support it nothing is written back")
    func unable() throws {
        let writeBack = try make(result: 1)
        for _ in 0..<2 { try change(1, writeBack) }
        #expect(pieces.withLock { $0 } == [0])
    }

    @Test("The system call distinguishes an unsupported file from a failure")
    func system() throws {
        let system = WriteBack.System()
        let (file, pipe) = (try #require(FileHandle(forUpdatingAtPath: path)), Pipe())
        withExtendedLifetime((file, pipe)) {
            #expect(system.writeBack(file.fileDescriptor, 0, 1 << 20) == (raft_has(RAFT_WRITE_BACK) ? 0 : 1))
            #expect(system.writeBack(pipe.fileHandleForReading.fileDescriptor, 0, 1 << 20) == 1)
            #expect(system.writeBack(-1, 0, 1 << 20) == (raft_has(RAFT_WRITE_BACK) ? -1 : 1))
        }
    }

    /// Whether the system counts writes to temporary files. It does not if they are only in memory.
    static func countsWrites() throws -> Bool {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        let start = WriteBack.System().writtenBytes()
        try Data(count: 1 << 20).write(to: URL(fileURLWithPath: directory.file("plain")))
        return WriteBack.System().writtenBytes() > start
    }

    @Test(
        "The system's count of written bytes includes writes through a memory map",
        .enabled("this system does not count writes to temporary files") { try WriteBackTests.countsWrites() })
    func count() throws {
        let machine = try KeyValueMachine(in: directory, mapBytes: 16 << 20)
        let before = WriteBack.System().writtenBytes()
        try machine.run(from: 1, [.put("a", String(repeating: "1", count: 1 << 20))])
        #expect(WriteBack.System().writtenBytes() - before >= 1 << 20)
    }
}
