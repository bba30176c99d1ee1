import Raft
import RaftTransport
import Testing

@testable import RaftServer

@Suite("Large writes take turns")
struct LargeWritesTests {
    private let time = Locked(Duration.zero)
    private let open = Locked<[(name: String, waited: Duration, done: @Sendable () -> Void)]>([])
    private var names: [String] { open.withLock { $0.map(\.name) } }

    private func writes(roundTrip: Duration = .zero) -> LargeWrites {
        LargeWrites(roundTrip: { roundTrip }, now: { [time] in time.withLock { $0 } })
    }

    private func add(_ count: Int, of name: String, to writes: LargeWrites) throws {
        let principal = try Principal(cluster: "c", role: .client, name: name)
        for _ in 0..<count {
            writes.add(byteCount: 1 << 20, of: principal, nil) { [open] waited, done in
                open.withLock { $0.append((name, waited, done)) }
            }
        }
    }

    @Test("Only a window of them is in the log, and another client does not wait for all of the first one's")
    func window() throws {
        let writes = writes()
        try add(100, of: "busy", to: writes)
        try add(1, of: "quiet", to: writes)
        #expect(names == ["busy", "busy"])
        time.withLock { $0 = .seconds(3) }
        for _ in 0..<2 { open.withLock { $0.removeFirst() }.done() }
        #expect(names == ["busy", "quiet"])
        #expect(open.withLock { $0.map(\.waited) } == [.seconds(3), .seconds(3)])
    }

    @Test("A long link gets a larger window")
    func longLink() throws {
        try add(100, of: "busy", to: writes(roundTrip: .milliseconds(80)))
        #expect(names.count == 10)
    }

    @Test("Any number of writes that fail at once need no deep stack")
    func immediateResults() throws {
        let writes = writes()
        try add(2, of: "first", to: writes)
        let (principal, count) = (try Principal(cluster: "c", role: .client, name: "a"), Locked(0))
        for _ in 0..<50_000 {
            writes.add(byteCount: 1 << 20, of: principal, nil) { _, done in
                count.withLock { $0 += 1 }
                done()
            }
        }
        open.withLock { $0.removeFirst() }.done()
        #expect(count.withLock { $0 } == 50_000)
    }
}
