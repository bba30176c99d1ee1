import TestSupport
import Testing

@testable import Raft

@Suite("Entries that a node passes on for a distant leader")
struct EntryRelayTests {
    private struct Stage {
        let loop = ManualLoop()
        let transport = StageTransport()
        let moved = Locked(false)
        let relay: EntryRelay

        init() {
            relay = EntryRelay(loop: loop, transport: transport) { [moved] id in
                id == 9 ? nil : moved.withLock { $0 } ? "moved-\(id)" : "node-\(id)"
            }
        }

        func pass(_ sequences: ClosedRange<UInt64>, to peer: NodeID = 3) {
            for sequence in sequences {
                var request = AppendRequest(
                    term: 2, leader: 2, stream: StreamID(13), sequence: sequence, previous: .zero, leaderCommit: 0,
                    entries: [])
                request.relay = 1
                relay.assumeIsolated { [request] in $0.pass(request, to: peer) }
            }
        }

        /// The numbers of the appends that the peer has got since the last call.
        func sent(to peer: NodeID = 3) -> [UInt64] {
            transport.takeSent(to: peer).compactMap {
                if case .append(let request) = $0 { request.sequence } else { nil }
            }
        }
    }

    @Test("One link to each neighbour carries them in order, also those from before it was open")
    func order() {
        let stage = Stage()
        stage.transport.setOpens(false)
        stage.pass(1...3)
        #expect(stage.sent().isEmpty && stage.transport.links.count == 1)
        stage.transport.links[0].observer.linkOpened(Incarnation(rawValue: 1))
        stage.pass(4...5)
        #expect(stage.sent() == [1, 2, 3, 4, 5] && stage.transport.links.count == 1)
        stage.transport.setOpens(true)
        stage.pass(1...1, to: 4)
        #expect(stage.sent(to: 4) == [1] && stage.transport.links.count == 2)
    }

    @Test("A neighbour that cannot be reached costs little memory: the leader sends it what is lost")
    func unreachable() {
        let stage = Stage()
        stage.transport.setOpens(false)
        stage.pass(1...100)
        stage.transport.links[0].observer.linkOpened(Incarnation(rawValue: 1))
        #expect(stage.sent() == Array(1...16))
        stage.pass(1...1, to: 9)
        #expect(stage.transport.links.count == 1, "its address is not known")
    }

    @Test("After a link has broken, or the neighbour has moved, the next entries open another one")
    func again() {
        let stage = Stage()
        stage.pass(1...1)
        stage.transport.links[0].observer.linkClosed(LinkFailure("reset"))
        stage.pass(2...2)
        #expect(stage.sent() == [1, 2] && stage.transport.links.count == 2)
        stage.moved.withLock { $0 = true }
        stage.pass(3...3)
        #expect(stage.sent() == [3] && stage.transport.links.map(\.isClosed) == [false, true, false])
        stage.relay.assumeIsolated { $0.closeAll() }
        #expect(stage.transport.links.last?.isClosed == true)
    }
}
