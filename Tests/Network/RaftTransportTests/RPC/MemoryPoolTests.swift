import NIOCore
import Raft
import Testing

@testable import RaftTransport

@Suite("A pool of memory")
struct MemoryPoolTests {
    private let pool = MemoryPool(maximumBytes: 1_000_000, maximumConnectionBytes: 400_000)
    private let events = Locked<[String]>([])

    private func share(_ name: String, holding byteCount: Int = 0) throws -> MemoryShare {
        let share = pool.makeShare(for: try Principal(cluster: "c", role: .client, name: name))
        share.change(by: byteCount)
        return share
    }

    /// Waits for a turn, and then takes the bytes.
    private func wait(
        _ share: MemoryShare, _ label: String, for byteCount: Int = 0, call: UInt32 = 0, timeout: Duration? = nil
    ) {
        share.wait(call: call, timeout: timeout) { [events] result in
            switch result {
            case .success(let turn):
                events.withLock { $0.append(label) }
                share.change(by: byteCount)
                turn.end()
            case .failure(let status): events.withLock { $0.append("\(label) \(status.code)") }
            }
        }
    }

    private var seen: [String] { events.withLock { $0 } }

    @Test("A full connection leaves room for others of its identity, and a full identity for other identities")
    func limits() throws {
        let (first, second) = (try share("a", holding: 400_000), try share("a"))
        #expect(!first.hasRoom && first.hasRoomForSmall && second.hasRoom)
        second.change(by: 350_000)
        let other = try share("b")
        #expect(!second.hasRoom && other.hasRoom)
        other.change(by: 250_000)
        let quiet = try share("c")
        #expect(!quiet.hasRoom && quiet.hasRoomForSmall && !first.hasRoomForSmall)
    }

    @Test("Released memory goes to the identity that holds least, and only as far as it reaches")
    func fairness() throws {
        let hogs = [try share("a", holding: 350_000), try share("a", holding: 350_000)]
        let (filler, late) = (try share("b", holding: 300_000), try share("c"))
        for _ in 0..<3 { wait(hogs[0], "a", for: 100_000) }
        wait(late, "c", for: 100_000)
        #expect(seen.isEmpty)
        filler.change(by: -1)
        #expect(seen == ["c"])
        filler.close()
        #expect(seen == ["c", "a"])
    }

    @Test("A wait ends when its call is cancelled, its time is over or its connection is closed")
    func ends() throws {
        let full = try share("a", holding: 400_000)
        wait(full, "late", call: 1, timeout: .seconds(5))
        wait(full, "left", call: 2)
        wait(full, "last", call: 3)
        full.cancel(2)
        full.expire(at: .now() + .seconds(10))
        full.close()
        wait(full, "after")
        full.change(by: 5)
        #expect(seen == ["left cancelled", "late deadlineExceeded", "last cancelled", "after cancelled"])
        #expect(pool.byteCount == 0 && !full.hasRoom && !full.hasRoomForSmall)
    }

    @Test("Many waiters that end their turns at once need no deep stack")
    func many() throws {
        let full = try share("a", holding: 400_000)
        for _ in 0..<50_000 { wait(full, "") }
        full.change(by: -400_000)
        #expect(seen.count == 50_000)
    }
}
