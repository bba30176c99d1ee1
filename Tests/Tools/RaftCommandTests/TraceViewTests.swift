import Raft
import RaftClient
import Testing

@testable import RaftCommand

@Suite("A trace as text")
struct TraceViewTests {
    private let trace = TraceID(high: 1, low: 2)

    private func span(
        _ name: String, _ id: UInt64, in parent: UInt64, _ began: Int64, _ ended: Int64
    ) -> RecordedSpan {
        RecordedSpan(
            kind: .step, name: name, trace: trace, id: id, parent: parent, began: .microseconds(began),
            ended: .microseconds(ended))
    }

    @Test("Each span stands below the one that caused it, in the order in which they began")
    func tree() {
        var view = TraceView(trace: trace)
        var replicate = span("raft.replicate", 5, in: 2, 1400, 2100)
        (replicate.peer, replicate.entry, replicate.entryCount) = (2, 77, 3)
        var call = span("raft.client.v1.KeyValue/Put", 2, in: 1, 1250, 2204)
        call.failure = "not now"
        view.add([span("raft.apply", 6, in: 2, 2110, 2200), replicate, call], from: "node 1")
        view.add([span("raft.client.v1.KeyValue/Put", 1, in: 0, 1000, 12_500)], from: "client")
        view.add([span("raft.write", 9, in: 2, 1600, 1990)], from: "node 2")
        let expected = """
            trace 00000000000000010000000000000002
            BEGINS      TAKES       WHERE   WHAT
               0.00 ms    11.50 ms  client  Put
               0.25 ms     0.95 ms  node 1    Put: not now
               0.40 ms     0.70 ms  node 1      raft.replicate to node 2, entry 77 with 2 more
               0.60 ms     0.39 ms  node 2      raft.write
               1.11 ms     0.09 ms  node 1      raft.apply

            """
        #expect(view.text == expected)
    }

    @Test("Spans whose cause is missing, or in a circle, are no problem")
    func damaged() {
        var view = TraceView(trace: trace)
        #expect(view.text == "trace \(trace): no spans\n")
        view.add([span("a", 2, in: 9, 0, 1), span("b", 2, in: 2, 0, 1), span("c", 3, in: 3, 0, 1)], from: "node 1")
        #expect(view.text.contains("a\n") && !view.text.contains("c\n"))
    }
}
