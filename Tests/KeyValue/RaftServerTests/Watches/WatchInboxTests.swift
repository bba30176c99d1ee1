import NIOCore
import NIOPosix
import Raft
import RaftKeyValue
import Testing

@testable import RaftServer

@Suite("The inbox of the watches")
struct WatchInboxTests {
    /// Posts events and work (nil) while the loop is busy, and returns what arrives.
    private func arrivals(_ items: [StateEvent?]) async throws -> [String] {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let inbox = WatchInbox(on: loop)
        let heard = Locked<[String]>([])
        let handle: @Sendable (StateEvent) -> Void = { event in
            let size = if case .applied(let changes, _, _) = event { "\(changes.count)" } else { "history" }
            heard.withLock { $0.append("\(size) through \(event.through)") }
        }
        try await loop.submit {
            for item in items {
                if let item {
                    inbox.post(item, to: handle)
                } else {
                    inbox.perform({ heard.withLock { $0.append("work") } }, handle)
                }
            }
        }.get()
        return try await loop.submit { heard.withLock { $0 } }.get()
    }

    @Test("Waiting events are joined, but not across other work")
    func joined() async throws {
        func event(_ through: UInt64) -> StateEvent { .applied([1], previous: [], through: through) }
        #expect(try await arrivals([event(1), event(2), nil, event(3)]) == ["2 through 2", "work", "1 through 3"])
    }

    @Test("Above the limit, events become one pointer to the history")
    func dropped() async throws {
        let half = [UInt8](repeating: 0, count: WatchInbox.maximumBytes / 2)
        #expect(
            try await arrivals((1...5).map { .applied(half, previous: [], through: $0) })
                == ["\(half.count) through 1", "\(half.count) through 2", "history through 5"])
    }
}
