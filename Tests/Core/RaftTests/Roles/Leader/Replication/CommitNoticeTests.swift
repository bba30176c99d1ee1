import TestSupport
import Testing

@testable import Raft

@Suite("A leader announces a commit only to the peers that want it")
struct CommitNoticeTests {
    /// A leader that has just sent an entry to two followers, which the test plays.
    private final class Group {
        let bench: Bench
        let node: RaftNode<Counter>
        private var appends: [NodeID: AppendRequest] = [:]

        init(isOnHost: Bool) throws {
            let share = HostShare(MemoryBudget(byteCount: 1 << 20), rests: true, noticeDelay: .ms(25))
            bench = try Bench {
                $0.environment.share = isOnHost ? share : nil
                $0.timingBounds = nil
            }
            node = try #require(bench.node)
            bench.start()
            bench.elect()
            _ = countHeartbeats(during: 1000)
            // The entry follows a heartbeat closely, so that the next one is not taken for a notice.
            for _ in 0..<100 {
                if countHeartbeats(during: 1) != [0, 0] { break }
            }
            node.mailbox.post(.propose(Proposal(kind: .blank, payload: [], call: PendingBarrier { _ in })))
            bench.loop.run()
            for peer in [2, 3] as [NodeID] {
                for case .append(let request) in bench.transport.takeSent(to: peer) { appends[peer] = request }
            }
        }

        func acknowledge(from peer: NodeID, waives: Bool) throws {
            let request = try #require(appends[peer])
            var reply = AppendReply(
                term: request.term, stream: request.stream, sequence: request.sequence,
                outcome: .accepted(through: request.last.index))
            reply.waivesNotice = waives
            bench.transport.reply(.append(reply), from: peer)
            bench.loop.run()
        }

        /// Answers all requests, and returns the number of heartbeats for each follower.
        func countHeartbeats(during milliseconds: Int) -> [Int] {
            var counts = [0, 0]
            for _ in 0..<milliseconds {
                for (position, peer) in ([2, 3] as [NodeID]).enumerated() {
                    for request in bench.transport.takeSent(to: peer) {
                        if case .heartbeat = request { counts[position] += 1 }
                        bench.transport.links.last { $0.peer == peer }?.send(request)
                    }
                    bench.answer(from: peer)
                }
                bench.loop.advance(.ms(1))
            }
            return counts
        }
    }

    @Test("A peer without a waiver gets a notice", arguments: [false, true], [false, true])
    func mixed(isOnHost: Bool, waivesFirst: Bool) throws {
        let group = try Group(isOnHost: isOnHost)
        try group.acknowledge(from: 2, waives: waivesFirst)
        try group.acknowledge(from: 3, waives: !waivesFirst)
        #expect(group.countHeartbeats(during: 50) == (waivesFirst ? [0, 1] : [1, 0]))
    }

    @Test("A lone write is announced in the step of its commit")
    func lone() throws {
        let group = try Group(isOnHost: false)
        try group.acknowledge(from: 2, waives: false)
        #expect(group.countHeartbeats(during: 1) == [1, 0])
    }

    @Test("A withdrawal after the commit is answered at once", arguments: [false, true])
    func withdrawal(isOnHost: Bool) throws {
        let group = try Group(isOnHost: isOnHost)
        try group.acknowledge(from: 2, waives: true)
        try group.acknowledge(from: 3, waives: true)
        #expect(group.countHeartbeats(during: 50) == [0, 0])
        try group.acknowledge(from: 3, waives: false)
        #expect(group.countHeartbeats(during: 1) == [0, 1])
    }

    @Test("A withdrawal holds if it overtakes its waiver")
    func reordered() throws {
        let group = try Group(isOnHost: false)
        try group.acknowledge(from: 2, waives: false)
        try group.acknowledge(from: 2, waives: true)
        #expect(group.countHeartbeats(during: 50) == [1, 0])
    }

    @Test("Waivers save a round before the group rests", arguments: [false, true])
    func rest(waives: Bool) throws {
        let group = try Group(isOnHost: true)
        try group.acknowledge(from: 2, waives: waives)
        try group.acknowledge(from: 3, waives: waives)
        #expect(group.countHeartbeats(during: 600) == (waives ? [2, 2] : [3, 3]))
        #expect(group.node.status.isResting)
    }

    @Test("A tick does not make a resting leader miss its quorum")
    func tickAtRest() throws {
        let group = try Group(isOnHost: true)
        try group.acknowledge(from: 2, waives: true)
        try group.acknowledge(from: 3, waives: true)
        _ = group.countHeartbeats(during: 6000)
        group.node.mailbox.post(.tick)
        #expect(group.countHeartbeats(during: 1) == [0, 0])
        #expect(group.node.status.role == .leader && group.node.status.isResting)
    }

    @Test(
        "Only a distant peer of 0.8.0 or later is told of a commit before its acknowledgement, and only once",
        arguments: [false, true], [false, true])
    func early(isFar: Bool, reportsApplied: Bool) throws {
        let desk = try Places.leader([2: "a", 3: "b"], voters: [1, 2, 3]) { $0.timingBounds = nil }
        Places.pass(.ms(300), desk, answering: [2: .ms(1), 3: isFar ? .ms(60) : .ms(1)])
        desk.step([Places.beats(3, desk, saying: { $0.lastApplied = reportsApplied ? 3 : nil })])
        desk.step([.command("a")])
        desk.step([.durable(desk.lastWrite!)])
        func tellsNode3(after peer: NodeID) -> Bool {
            desk.step([Places.acknowledges(peer, desk)]).acts.contains { act in
                if case .heartbeat(3, let request) = act { request.leaderCommit == 4 } else { false }
            }
        }
        let isEarly = isFar && reportsApplied
        #expect(tellsNode3(after: 2) == isEarly)
        #expect(tellsNode3(after: 3) == !isEarly)
    }

    @Test("A distant peer gets notices in spite of its waiver, but a near one under load does not")
    func distance() {
        var peer = Progress(peer: 2, nextIndex: 1, now: .zero)
        _ = peer.accepted(sequence: 1, through: 1, now: .zero)
        peer.notice.acknowledged(through: 1, isWaived: true, now: .zero)
        func measure(_ roundTrip: Duration, inSeconds seconds: ClosedRange<UInt64>) {
            for second in seconds {
                peer.contact.roundTrip.sent(round: second, now: .seconds(second))
                peer.contact.roundTrip.answered(round: second, now: .seconds(second) + roundTrip)
            }
        }
        measure(.ms(1), inSeconds: 1...1)
        measure(.ms(9), inSeconds: 2...50)
        #expect(!peer.contact.isLongWay && !peer.needsNotice(ofCommit: 1))
        measure(.ms(9), inSeconds: 51...70)
        #expect(peer.contact.isLongWay && peer.needsNotice(ofCommit: 1))
    }
}
