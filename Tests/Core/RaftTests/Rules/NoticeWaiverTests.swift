import TestSupport
import Testing

@testable import Raft

@Suite("A follower waives commit notices while nobody waits there")
struct NoticeWaiverTests {
    private final class Replies: ReplyPath {
        let isReusable: Bool
        let waivers = Locked<[Bool]>([])

        init(isReusable: Bool) { self.isReusable = isReusable }

        func send(_ reply: PeerReply) {
            if case .append(let append) = reply { waivers.withLock { $0.append(append.waivesNotice) } }
        }
    }

    /// A follower that has caught up with a leader that the test plays.
    private final class Stage {
        let bench: Bench
        let node: RaftNode<Counter>
        private let replies: Replies
        private(set) var last = LogID(term: 0, index: 1)

        init(knowsAllWaiters: Bool = true, isReusable: Bool = true) throws {
            replies = Replies(isReusable: isReusable)
            bench = try Bench { $0.environment.knowsAllWaiters = knowsAllWaiters }
            node = try #require(bench.node)
            bench.start()
            _ = append()
            sendHeartbeats(for: .seconds(1))
        }

        func sendHeartbeats(for duration: Duration) {
            let heartbeat = HeartbeatRequest(
                term: 1, leader: 2, stream: StreamID(1), round: 1, commit: last.index, leaderCommit: last.index)
            for _ in 0..<Int(duration / .ms(100)) {
                node.mailbox.post(.request(.heartbeat(heartbeat), reply: replies))
                bench.loop.run()
                bench.loop.advance(.ms(100))
            }
        }

        /// Sends an entry that is not committed.
        func append() -> [Bool] {
            var builder = EntryBatch.Builder(first: last.index.next, term: 1)
            let index = builder.append(.blank, [])
            let request = AppendRequest(
                term: 1, leader: 2, stream: StreamID(1), sequence: index.rawValue, previous: last,
                leaderCommit: last.index, entries: builder.finish().map { [$0] } ?? [])
            last = request.last
            node.mailbox.post(.request(.append(request), reply: replies))
            return takeWaivers()
        }

        /// Returns for each new acknowledgement whether it has a waiver.
        func takeWaivers() -> [Bool] {
            bench.loop.run()
            return replies.waivers.withLock { exchange(&$0, with: []) }
        }
    }

    enum Waiter: CaseIterable { case watch, state, index, localRead, statuses, trap }

    @Test("A waiter that comes after the acknowledgement withdraws the waiver at once", arguments: Waiter.allCases)
    func lateWaiter(waiter: Waiter) throws {
        let stage = try Stage()
        let node = stage.node
        #expect(stage.append() == [true])
        var statuses: AsyncStream<NodeStatus>?
        switch waiter {
        case .watch: node.commitWaiters.beginWait()
        case .state: node.readState(after: stage.last.index, { _, _ in }, failure: { _ in })
        case .index: node.readState(.atLeast(stage.last.index.next), timeout: nil, { _ in }, failure: { _ in })
        case .localRead: node.readState(.local, timeout: nil, forClient: true, { _ in }, failure: { _ in })
        case .statuses: statuses = node.statuses
        case .trap: node.mailbox.post(.stateRoom(.trap(RaftError(.unavailable, "an entry has trapped"))))
        }
        #expect(stage.takeWaivers() == [false])
        #expect(stage.append() == [false])
        withExtendedLifetime(statuses) {}
    }

    @Test("Catching up for a snapshot asks for the commit, and ends also without it", arguments: [false, true])
    func catchingUp(isAnswered: Bool) throws {
        let stage = try Stage()
        #expect(stage.append() == [true])
        let callCount = Locked(0)
        stage.node.afterCatchingUp { callCount.withLock { $0 += 1 } }
        #expect(stage.takeWaivers() == [false])
        #expect(callCount.withLock { $0 } == 0)
        if isAnswered { stage.sendHeartbeats(for: .ms(100)) } else { stage.bench.loop.advance(.ms(400)) }
        #expect(callCount.withLock { $0 } == 1)
        #expect((stage.node.status.lastApplied == stage.last.index) == isAnswered)
    }

    @Test("A withdrawal waits until the entries are durable")
    func durability() throws {
        let stage = try Stage()
        stage.bench.store.fill(true)
        #expect(stage.append().isEmpty)
        stage.node.commitWaiters.beginWait()
        #expect(stage.takeWaivers().isEmpty)
        stage.bench.store.fill(false)
        stage.sendHeartbeats(for: .seconds(2))
        #expect(stage.takeWaivers() == [true, false])
    }

    @Test("Notices continue while a caller waits, and for a grace period")
    func gracePeriod() throws {
        let stage = try Stage()
        stage.node.commitWaiters.beginWait()
        stage.sendHeartbeats(for: CommitWaiterRules.gracePeriod * 2)
        #expect(stage.append() == [false])
        stage.node.commitWaiters.endWait()
        stage.sendHeartbeats(for: CommitWaiterRules.gracePeriod / 2)
        #expect(stage.append() == [false])
        stage.sendHeartbeats(for: CommitWaiterRules.gracePeriod)
        #expect(stage.append() == [true])
    }

    @Test("A program's own state machine, and a transport with one reply for each request, waive nothing")
    func never() throws {
        #expect(try Stage(knowsAllWaiters: false).append() == [false])
        #expect(try Stage(isReusable: false).append() == [false])
    }
}
