import Logging
import TestSupport
import Testing

@testable import Raft

@Suite("Several commands in one forwarded request")
struct ForwardedBatchTests {
    /// A member that has forwarded the commands 1, 2 and 3 together to a leader, which the test plays.
    private final class Sender {
        let stage = ForwardStage()
        private let replies = Locked<[EncodedReply]?>(nil)

        init(takesBatches: Bool) throws {
            stage.transport.setOpens(false)
            let call = BatchCall<Int64>(count: 3, takesStored: true) { _ in
                .success([])
            } completion: {
                [replies] all in
                replies.withLock { $0 = all }
            }
            let forward = ForwardCall(nil, deadline: nil) { try call.succeed(forwarded: $0, at: $1, decodedBy: .found) }
            let proposal = Proposal(payload: [1, 2, 2, 3], call: call, forward: forward, ends: [1, 3, 4])
            stage.forwarder.assumeIsolated { $0.forward(proposal, to: LeaderHint(id: 2, address: "node-2")) }
            var hello = Hello(
                cluster: "test", node: 2, incarnation: Incarnation(rawValue: 1), bootstrap: nil, configuration: .zero)
            hello.takesForwardedBatches = takesBatches
            try #require(stage.transport.links.first).observer.linkOpened(to: hello)
        }

        /// The output of each command, or the code of its error; nil until the batch is answered.
        var answers: [String]? {
            replies.withLock { $0 }?.map { reply in
                switch reply.bytes {
                case .success(let bytes): "\(Array(bytes))"
                case .failure(let error): "\(error.code)"
                }
            }
        }
    }

    /// A leader that receives batches.
    private final class Receiver: ReplyPath {
        private let loop = ManualLoop()
        private let mailbox: MessageQueue<Message>
        private let receiver: ForwardReceiver
        let replies = Locked<[ForwardReply]>([])

        init(_ change: (inout Configuration) -> Void = { _ in }) {
            var settings = Configuration(id: 1, cluster: "test")
            change(&settings)
            mailbox = MessageQueue(loop: loop)
            let reader = LogReader(store: MemoryLogStore(), loop: loop)
            let applier = Applier(machine: Counter(), loop: loop, node: mailbox, reader: reader, maximumBytes: 1 << 20)
            receiver = ForwardReceiver(
                settings: settings, mailbox: mailbox, applier: applier, deadlines: Deadlines(loop: loop),
                refusal: { _, _ in nil }, logger: .silent, note: { _ in })
        }

        func send(_ reply: PeerReply) {
            if case .forward(let reply) = reply { replies.withLock { $0.append(reply) } }
        }

        /// Receives commands with the ids from 10 on, and returns their proposals. Nil stands for invalid bytes.
        func receive(_ amounts: [Int64?]) -> [Proposal] {
            var request = ForwardRequest(sender: 2, id: 10, kind: .command, payload: [])
            var ends: [Int] = []
            for amount in amounts {
                if let amount { Counter.Add(amount).encode(into: &request.payload) } else { request.payload.append(0) }
                ends.append(request.payload.count)
            }
            request.ends = ends
            receiver.receive(request, from: .voter, reply: self)
            var messages: [Message] = []
            mailbox.takeAll(into: &messages)
            return messages.compactMap { if case .client(.propose(let proposal)) = $0 { proposal } else { nil } }
        }
    }

    @Test("A batch is one request, and its commands may be answered in any order and grouping")
    func together() throws {
        let sender = try Sender(takesBatches: true)
        let sent = sender.stage.sent()
        try #require(sent.map(\.ends) == [[1, 3, 4]])
        var outputs = ForwardReply(id: sent[0].id + 1, result: .success([5, 6, 7]))
        outputs.ends = [2, 3]
        sender.stage.transport.reply(.forward(outputs), from: 2)
        #expect(sender.answers == nil)
        sender.stage.answer(sent[0].id, .failure(RaftError(.overloaded, "later")))
        #expect(sender.answers == ["overloaded", "[5, 6]", "[7]"])
    }

    @Test("A leader of an earlier release gets the commands one by one")
    func earlierRelease() throws {
        let sender = try Sender(takesBatches: false)
        let sent = sender.stage.sent()
        #expect(sent.map(\.payload) == [[1], [2, 2], [3]] && sent.allSatisfy { $0.ends == nil })
        for request in sent.reversed() { sender.stage.answer(request.id, .success(request.payload)) }
        #expect(sender.answers == ["[1]", "[2, 2]", "[3]"])
    }

    @Test("If the link closes, only the commands without a reply have an unknown outcome")
    func closed() throws {
        let sender = try Sender(takesBatches: true)
        let request = try #require(sender.stage.sent().first)
        sender.stage.answer(request.id + 1, .success([9]))
        sender.stage.transport.links[0].observer.linkClosed(LinkFailure("reset"))
        #expect(sender.answers == ["outcomeUnknown", "[9]", "outcomeUnknown"])
    }

    @Test("A reply with more outputs than the batch has commands answers only that batch")
    func surplus() throws {
        let sender = try Sender(takesBatches: true)
        let other = sender.stage.forward()
        var outputs = ForwardReply(id: sender.stage.sent()[0].id, result: .success([1, 2, 3, 4]))
        outputs.ends = [1, 2, 3, 4]
        sender.stage.transport.reply(.forward(outputs), from: 2)
        #expect(sender.answers == ["[1]", "[2]", "[3]"] && other.results.isEmpty)
    }

    @Test("The leader refuses a command that it cannot decode, and proposes those around it")
    func undecodable() {
        let leader = Receiver()
        #expect(leader.receive([1, 2, nil, 3]).map(\.entryCount) == [2, 1])
        #expect(leader.replies.withLock { $0.map(\.id) } == [12])
    }

    @Test("The leader divides a batch by its own limits")
    func limits() {
        let few = Receiver { $0.maximumWaitingCalls = 32 }
        #expect(few.receive([1, 2, 3, 4, 5]).map(\.entryCount) == [2, 2, 1])
        // Only the size of a command that is alone is checked.
        let small = Receiver { $0.maximumCommandBytes = 4 }
        #expect(small.receive([1, 2]).map(\.ends) == [nil, nil])
    }

    @Test("If an election cuts a batch, the committed commands still get their outputs")
    func cut() throws {
        let leader = Receiver()
        let call = try #require(leader.receive([1, 2, 3]).first?.call as? BatchCall<Int64>)
        call.noteAppended(at: 20)
        call.part(ofEntry: 22).fail(RaftError(.outcomeUnknown, "lost", outcome: .unknown))
        #expect(call.succeed(from: [1, 3], at: 0, ofEntry: 20, maximumCount: 2) == 2)
        let replies = leader.replies.withLock { $0 }
        #expect(replies.map(\.id) == [10, 12] && replies.map(\.ends) == [[8, 16], nil])
        #expect(throws: RaftError.self) { try replies[1].result.get() }
    }

    @Test("Large outputs get replies of their own, so that each fits into a message")
    func largeOutputs() {
        let sizes = [10, 10, 3 << 20, 3 << 20, 10]
        let replies = ForwardReply.replies(from: 1, sizes.map { .success(ArraySlice(repeating: 0, count: $0)) })
        #expect(replies.map(\.id) == [1, 3, 4, 5] && replies.map(\.commandCount) == [2, 1, 1, 1])
    }
}
