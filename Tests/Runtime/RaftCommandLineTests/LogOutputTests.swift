import Dispatch
import Raft
import Testing

@testable import RaftCommandLine

@Suite("The output of log lines")
struct LogOutputTests {
    @Test("Callers continue while the output is blocked, and their lines follow in order")
    func blocked() {
        let (gate, written) = (DispatchSemaphore(value: 0), Locked<[UInt8]>([]))
        let output = LogOutput { line in
            if line == [0] { gate.wait() }
            written.withLock { $0 += line }
        }
        for number in UInt8(0)..<200 { output.write([number], mayDefer: true) }
        #expect(written.withLock { $0.isEmpty })
        gate.signal()
        output.flush()
        #expect(written.withLock { $0 } == Array(0..<200))
        output.write([200], mayDefer: false)
        #expect(written.withLock { $0.last } == 200)
    }
}
