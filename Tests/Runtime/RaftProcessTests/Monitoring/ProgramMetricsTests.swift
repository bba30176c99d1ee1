import CoreMetrics
import Testing

@testable import RaftProcess

@Suite("A program's own metrics")
struct ProgramMetricsTests {
    private let metrics = ProgramMetrics()
    private var lines: [Substring] { metrics.text.split(separator: "\n").filter { !$0.hasPrefix("#") } }

    @Test("Counters, gauges and timers appear, and users' text stays inside its label")
    func kinds() {
        Counter(label: "jobs.done", dimensions: [("a:b", "x\"} 1\nraft_term 9")], factory: metrics).increment()
        Counter(label: "sent_total", factory: metrics).increment(by: 2)
        Gauge(label: "depth", factory: metrics).record(1.5)
        CoreMetrics.Timer(label: "wait", factory: metrics).recordMilliseconds(250)
        #expect(lines.prefix(3) == ["depth 1.5", #"jobs_done_total{a_b="x\"} 1\nraft_term 9"} 1"#, "sent_total 2"])
        #expect(lines.suffix(2) == ["wait_sum 0.25", "wait_count 1"])
        #expect(metrics.droppedCount == 0)
    }

    @Test("What would make the page invalid, or pass for one of our metrics, is left out and counted")
    func invalid() {
        CoreMetrics.Timer(label: "wait", factory: metrics).recordSeconds(1)
        let before = metrics.text
        let refused: [(String, [(String, String)])] = [
            ("", []), ("raft_term", []), ("raft.term", []), ("wait", [("a", "1")]), ("wait_count", []),
            ("x", [("a.b", "1"), ("a:b", "2")]), ("x", [("", "1")]), ("x", [("__name__", "y")]), ("x", [("le", "1")]),
            ("x", [("a", String(repeating: "v", count: 600))]),
        ]
        for (label, dimensions) in refused { Gauge(label: label, dimensions: dimensions, factory: metrics).record(1) }
        Counter(label: "raft", factory: metrics).increment()
        #expect(metrics.text == before)
        #expect(metrics.droppedCount == refused.count + 1)
    }

    @Test("The number of series is bounded, known ones go on, and a destroyed one makes room")
    func bounded() {
        func counter(_ user: Int) -> Counter {
            Counter(label: "calls", dimensions: [("user", "\(user)")], factory: metrics)
        }
        let limit = ProgramMetrics.maximumSeriesCount
        for user in 0..<limit + 10 { counter(user).increment() }
        #expect(lines.count == limit && metrics.droppedCount == 10)
        counter(1).increment()
        counter(0).destroy()
        counter(limit).increment()
        let shown = Set(lines)
        #expect(shown.count == limit && !shown.contains(#"calls_total{user="0"} 1"#))
        #expect(shown.isSuperset(of: [#"calls_total{user="1"} 2"#, #"calls_total{user="\#(limit)"} 1"#]))
    }

    @Test("A name is free for another kind once its last series is destroyed")
    func reuse() {
        CoreMetrics.Timer(label: "x", factory: metrics).destroy()
        Meter(label: "x", factory: metrics).set(1)
        #expect(lines == ["x 1"])
    }

    @Test("A counter that overflows does not trap")
    func overflow() {
        for _ in 1...2 { Counter(label: "x", factory: metrics).increment(by: Int64.max) }
        #expect(lines.count == 1)
    }
}
