import TestSupport
import Testing

@testable import Raft

@Suite("What a node reports for traced commands")
struct NodeTracerTests {
    @Test("A leader reports the whole way of a traced command, and nothing for the others")
    func leader() throws {
        let log = StepLog()
        let bench = try Bench { $0.tracer = log }
        bench.start()
        bench.elect()
        for _ in 0..<4 {
            bench.answer(from: 2)
            bench.answer(from: 3)
        }
        #expect(log.take() == [])
        let node = try #require(bench.node)
        let last = node.status.last.index
        let answers = Caller()
        node.propose(.init(1)) { answers.note($0) }
        log.within(.span(5)) { node.propose(.init(2)) { answers.note($0) } }
        bench.loop.stall(.ms(3))
        bench.loop.run()
        let entry = TracedEntry(index: last.advanced(by: 2), span: .span(5))
        var sent: [AppendRequest] = []
        for case .append(let append) in bench.transport.takeSent(to: 3) { sent.append(append) }
        #expect(sent.flatMap(\.traced) == [entry], "a follower learns which entry is traced")
        bench.loop.stall(.ms(2))
        bench.answer(from: 2)
        #expect(answers.answerCount == 2 && answers.error == nil)

        let steps = log.take()
        #expect(Set(steps.map(\.name)) == [.queue, .write, .replicate, .commit, .apply] && steps.count == 5)
        #expect(steps.allSatisfy { $0.parent == .span(5) && $0.entry == entry.index && $0.node == 1 })
        let times = Dictionary(uniqueKeysWithValues: steps.map { ($0.name, $0.ended - $0.began) })
        #expect(times[.queue] == .ms(3) && times[.write] == .zero)
        #expect(times[.replicate] == .ms(2) && times[.commit] == .ms(2) && times[.apply] == .zero)
        #expect(steps.first { $0.name == .write }?.entryCount == 2)
        #expect(steps.first { $0.name == .replicate }?.peer == 2)
    }

    @Test("A trace that is not sampled costs the node nothing")
    func notSampled() throws {
        let log = StepLog()
        let bench = try Bench(members: [1]) { $0.tracer = log }
        bench.start()
        bench.loop.advance(.seconds(5))
        let traceparent = TraceContextTests.traceparent.dropLast() + "0"
        let span = try #require(TraceContext(traceparent: String(traceparent)))
        log.within(span) { bench.node?.propose(.init(1)) { _ in } }
        bench.loop.run()
        #expect(bench.node?.status.role == .leader && log.take() == [])
    }

    @Test("A follower reports its own write and its own state machine for the entries that the leader names")
    func follower() {
        let desk = FollowingTests.follower { $0.tracer = StepLog() }
        var request = FollowingTests.append([batch(from: 3, [2, 2])])
        // The log ends at entry 4 then, whatever else the leader says.
        request.traced = [2, 4, 9].map { TracedEntry(index: $0, span: .span($0.rawValue)) }
        desk.step([desk.request(.append(request))])
        desk.now += .ms(4)
        desk.step([.durable(desk.lastWrite!)])
        let steps = desk.effects.flatMap { effect -> [TracedStep] in
            if case .trace(let steps) = effect { steps } else { [] }
        }
        #expect(steps.map(\.name) == [.write] && steps.first?.parent == .span(4))
        #expect(steps.first.map { $0.ended - $0.began } == .ms(4) && steps.first?.entryCount == 2)

        request = FollowingTests.append(after: LogID(4, 2), [])
        request.leaderCommit = 4
        desk.step([desk.request(.append(request))])
        var applied: [TracedEntry] = []
        for case .apply(let run) in desk.effects { applied += run.traced }
        #expect(applied == [TracedEntry(index: 4, span: .span(4))])
        let isEmpty = desk.state.traces.isEmpty
        #expect(isEmpty)
    }

    @Test("Without a tracer, the entries that a leader names are no different from others")
    func withoutTracer() {
        let desk = FollowingTests.follower()
        var request = FollowingTests.append()
        request.traced = [TracedEntry(index: 3, span: .span(3))]
        desk.step([desk.request(.append(request))])
        let isEmpty = desk.state.traces.isEmpty
        #expect(isEmpty)
    }
}
