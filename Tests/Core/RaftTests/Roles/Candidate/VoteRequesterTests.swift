import TestSupport
import Testing

@testable import Raft

@Suite("The vote requester")
struct VoteRequesterTests {
    final class Stage {
        let loop = ManualLoop()
        let transport: StageTransport
        let mailbox: MessageQueue<Message>
        let requester: VoteRequester
        let counted = Locked(true)
        init(incarnation: Incarnation = Incarnation(rawValue: 7)) {
            transport = StageTransport(incarnation: incarnation)
            mailbox = MessageQueue(loop: loop)
            requester = VoteRequester(
                loop: loop, mailbox: mailbox, transport: transport, address: { $0 == 9 ? nil : "node-\($0)" },
                isVoter: { [counted] _, _ in counted.withLock { $0 } })
        }
        func ask(_ voters: [NodeID], round: UInt64) {
            let request = VoteRequest(phase: .vote, term: 1, candidate: 1, lastLog: .zero, round: round)
            requester.assumeIsolated { $0.ask(voters, request) }
        }
        func sent(to peer: NodeID) -> [UInt64] {
            transport.takeSent(to: peer).compactMap { if case .vote(let vote) = $0 { vote.round } else { nil } }
        }
    }

    @Test("Each voter has one link for all rounds, and answers go to the node")
    func asks() {
        let stage = Stage()
        stage.ask([2, 3, 9], round: 1)
        stage.ask([2, 3], round: 2)
        #expect(stage.transport.links.map(\.peer) == [2, 3])
        #expect(stage.sent(to: 2) == [1, 2] && stage.sent(to: 3) == [1, 2])
        stage.transport.reply(.vote(VoteReply(phase: .vote, round: 2, term: 1, isGranted: true)), from: 2)
        #expect(stage.mailbox.close().count == 1)
    }

    @Test("While a link is opening, only the newest request waits")
    func newest() {
        let stage = Stage()
        stage.transport.setOpens(false)
        stage.ask([2], round: 1)
        stage.ask([2], round: 2)
        #expect(stage.sent(to: 2) == [])
        stage.transport.links[0].observer.linkOpened(Incarnation(rawValue: 2))
        #expect(stage.sent(to: 2) == [2])
    }

    @Test("A broken link is replaced for the next request, and all links close at the end")
    func replaced() {
        let stage = Stage()
        stage.ask([2], round: 1)
        stage.transport.links[0].observer.linkClosed(LinkFailure("test"))
        #expect(stage.transport.links.count == 1)
        stage.ask([2], round: 2)
        #expect(stage.transport.links.count == 2 && stage.sent(to: 2) == [1, 2])
        stage.requester.assumeIsolated { $0.closeAll() }
        #expect(stage.transport.links[1].isClosed)
    }

    @Test("Links to an outdated incarnation and to nodes that are not voters are closed")
    func otherIncarnation() {
        let stage = Stage()
        stage.ask([2, 3], round: 1)
        stage.counted.withLock { $0 = false }
        stage.ask([2], round: 2)
        let links = stage.transport.links
        #expect(links.map(\.peer) == [2, 3, 2] && links[0].isClosed && links[1].isClosed && !links[2].isClosed)
        #expect(stage.sent(to: 2) == [1], "the new incarnation is not the one that has the vote")
    }

    @Test("A link that was opened before the member's vote counted carries requests for that vote later")
    func countedLater() {
        let stage = Stage()
        stage.counted.withLock { $0 = false }
        stage.requester.assumeIsolated { $0.ask(2, .readIndex(ReadIndexRequest(term: 0, asker: 1, id: 1))) }
        stage.counted.withLock { $0 = true }
        stage.ask([2], round: 1)
        #expect(stage.sent(to: 2) == [1])
    }

    @Test("A request that has waited for its link is dropped if the incarnation that answers has no vote")
    func waitedForOtherIncarnation() {
        let stage = Stage()
        stage.transport.setOpens(false)
        stage.counted.withLock { $0 = false }
        stage.ask([2], round: 1)
        stage.transport.links[0].observer.linkOpened(Incarnation(rawValue: 2))
        #expect(stage.sent(to: 2) == [])
    }

    @Test("A leader is probed at its address in the configuration; an unknown node is not probed")
    func probes() {
        let stage = Stage()
        for leader: NodeID in [2, 9] {
            stage.requester.assumeIsolated { $0.checkAddress(Suspicion(leader: leader, term: 3, since: .zero)) }
        }
        #expect(stage.transport.probed.withLock { $0 } == ["node-2"])
        guard case .peer(.found(let suspicion))? = stage.mailbox.close().first else {
            Issue.record("the node got no message")
            return
        }
        #expect(suspicion == Suspicion(leader: 2, term: 3, since: .zero))
    }

    @Test("A transport that reports no incarnations keeps its links")
    func noLives() {
        let stage = Stage(incarnation: Incarnation(rawValue: 0))
        stage.ask([2], round: 1)
        stage.counted.withLock { $0 = false }
        stage.ask([2], round: 2)
        #expect(stage.transport.links.count == 1 && stage.sent(to: 2) == [1, 2])
    }

    @Test("When a voter says that this node was removed, the node is informed")
    func removal() {
        let stage = Stage()
        stage.ask([2], round: 1)
        stage.transport.links[0].observer.linkClosed(LinkFailure("gone", isRemoval: true))
        let told = stage.mailbox.close()
        guard told.count == 1, case .peer(.removed(by: 2)) = told[0] else {
            Issue.record("told \(told)")
            return
        }
    }
}
