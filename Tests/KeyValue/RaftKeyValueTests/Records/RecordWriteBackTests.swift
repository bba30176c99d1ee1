import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("Writing record files back to disk")
struct RecordWriteBackTests {
    private let loop = ManualLoop()
    private let steps = Locked<[(path: String, range: Range<Int>, at: Duration)]>([])
    private let step = RecordWriteBack.step
    private let writeBack: RecordWriteBack

    init() {
        writeBack = RecordWriteBack(on: loop) { [loop, steps] path, range in
            steps.withLock { $0.append((path, range, loop.now)) }
            loop.stall(.milliseconds(10))
        }
    }

    private func written() -> [(path: String, range: Range<Int>, at: Duration)] {
        loop.advance(.seconds(1))
        return steps.withLock { exchange(&$0, with: []) }
    }

    @Test("A growing file is written in whole steps, each once, and its rest when it is complete")
    func growing() {
        writeBack.appended(0..<step - 1, to: "a")
        #expect(written().isEmpty)
        writeBack.appended(step - 1..<step + 5, to: "a")
        writeBack.appended(step + 5..<3 * step + 7, to: "a")
        #expect(written().map(\.range) == (0..<3).map { $0 * step..<($0 + 1) * step })
        writeBack.completed("a", byteCount: 3 * step + 7)
        #expect(written().map(\.range) == [3 * step..<3 * step + 7])
    }

    @Test("A file that is deleted before its turn is not written")
    func deleted() {
        writeBack.appended(0..<step, to: "a")
        writeBack.appended(step..<2 * step, to: "b")
        writeBack.remove("a")
        #expect(written().map(\.path) == ["b"])
    }

    @Test("Steps take a quarter of the disk's time, and half while much waits", arguments: [(2, 40), (1000, 20)])
    func share(stepCount: Int, distance: Int) throws {
        writeBack.appended(0..<stepCount * step, to: "a")
        let times = written().map(\.at)
        try #require(times.count >= 2)
        #expect(times[1] - times[0] == .milliseconds(distance))
    }
}
