import TestSupport
import Testing

@testable import Raft

@Suite("A busy group on a host saves heartbeats and steps")
struct BusyGroupTests {
    /// A leader on a host, and two followers that the test plays.
    private final class Group {
        let bench: Bench
        let node: RaftNode<Counter>
        private(set) var heartbeats: [(peer: NodeID, commit: LogIndex)] = []

        init(configure: (inout Configuration) -> Void = { _ in }) throws {
            bench = try Bench {
                $0.environment.share = HostShare(MemoryBudget(byteCount: 1 << 20), rests: true, noticeDelay: .ms(25))
                // Six heartbeat intervals, as on a host.
                $0.electionTimeout = .ms(600)...(.ms(1000))
                configure(&$0)
            }
            node = try #require(bench.node)
            bench.start()
            bench.elect()
            _ = countHeartbeats()
        }

        func answer(from peer: NodeID, stores: Bool = true) {
            for request in bench.transport.takeSent(to: peer) {
                if case .heartbeat(let heartbeat) = request { heartbeats.append((peer, heartbeat.commit)) }
                if case .append = request, !stores { continue }
                bench.transport.links.last { $0.peer == peer }?.send(request)
            }
            bench.answer(from: peer)
        }

        func write() {
            node.mailbox.post(.propose(Proposal(kind: .blank, payload: [], call: PendingBarrier { _ in })))
            bench.loop.run()
        }

        /// Writes for two seconds, and counts the heartbeats to node 3.
        func countHeartbeats(stores: Bool = true) -> Int {
            heartbeats = []
            for _ in 0..<100 {
                write()
                answer(from: 2)
                answer(from: 3, stores: stores)
                bench.loop.advance(.ms(20))
            }
            return heartbeats.count { $0.peer == 3 }
        }
    }

    @Test("Appends stand in for four of five heartbeats, but only while every peer stores them")
    func heartbeats() throws {
        let group = try Group()
        #expect(group.countHeartbeats() == 4)
        #expect(group.countHeartbeats(stores: false) >= 18)
    }

    @Test("Heartbeats stay regular under a short election timeout")
    func shortTimeout() throws {
        #expect(try Group { $0.electionTimeout = .ms(500)...(.ms(1000)) }.countHeartbeats() == 20)
    }

    @Test("Heartbeats stay regular for a while after a follower has read")
    func reads() throws {
        let group = try Group()
        let question = ReadIndexRequest(term: group.node.status.currentTerm, asker: 2, id: 1)
        group.bench.transport.receiver?.receive(.readIndex(question), reply: Path())
        let counts = (0..<4).map { _ in group.countHeartbeats() }
        #expect(counts[1] == 20 && counts[3] == 4)
    }

    @Test("The first acknowledgement commits at once, and both peers hear of that after one delay")
    func commit() throws {
        let group = try Group()
        group.write()
        let last = group.node.status.last.index
        #expect(group.node.status.durableIndex < last, "its own write does not wake the leader")
        group.answer(from: 2)
        #expect(group.node.status.lastApplied == last)
        group.answer(from: 3)
        group.bench.loop.advance(.ms(25))
        for peer in [2, 3] as [NodeID] {
            group.answer(from: peer)
            #expect(group.heartbeats.contains { $0 == (peer, last) })
        }
    }

    @Test("A follower waits for its write only if the entries are committed", arguments: [1, 2] as [LogIndex])
    func follower(commit: LogIndex) {
        let desk = Desk(FollowerRules(), log: [1], commit: 1)
        desk.begin()
        let append = AppendRequest(
            term: 1, leader: 2, stream: StreamID(1), sequence: 1, previous: LogID(term: 1, index: 1),
            leaderCommit: commit,
            entries: [batch(from: 2, [1])])
        desk.step([desk.request(.append(append))])
        let unawaited = desk.rules.unawaited(desk.state)
        #expect(unawaited == Unawaited(writes: commit == 1))
    }

    @Test("A sole voter commits as soon as its write is durable")
    func soleVoter() throws {
        let bench = try Bench(members: [1]) {
            $0.environment.share = HostShare(MemoryBudget(byteCount: 1 << 20), rests: true, noticeDelay: .ms(25))
        }
        bench.start()
        bench.node?.mailbox.post(.propose(Proposal(kind: .blank, payload: [], call: PendingBarrier { _ in })))
        bench.loop.run()
        let status = try #require(bench.node?.status)
        #expect(status.role == .leader && status.lastApplied == status.last.index)
    }
}
