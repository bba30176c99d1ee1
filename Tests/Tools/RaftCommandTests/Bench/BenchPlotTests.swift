import Testing

@testable import RaftBench
@testable import RaftCommand

@Suite("The plot of a benchmark")
struct BenchPlotTests {
    private func plot(_ timeline: BenchTimeline, _ title: String = "put: 1 client, 10 keys") -> String {
        BenchPlot(title: title, timeline: timeline, elapsed: .milliseconds(200)).svg
    }

    @Test("It shows the rate, three latencies with their scales, and failures")
    func lines() {
        var timeline = BenchTimeline()
        for span in 0..<4 {
            for call in 1...100 {
                timeline.done(at: Int64(span) * 50_000_000, latency: .microseconds(call == 100 ? 20_000 : 300))
            }
        }
        timeline.failed(at: 60_000_000)
        let svg = plot(timeline)
        #expect(svg.hasPrefix("<svg ") && svg.hasSuffix("</svg>\n"))
        #expect(svg.matches(of: /<polyline points="[0-9., ]+"/).count == 4)
        // 100 calls in 50 ms are 2000 calls per second, which is the top of the scale.
        #expect(svg.contains(">2000</text>") && svg.contains(#"points="157.5,50.0 332.5,50.0 507.5,50.0 682.5,50.0""#))
        for label in ["100 µs", "1.00 ms", "10.0 ms", "100 ms", "p50", "p99", "max", "0.20 s"] {
            #expect(svg.contains(">\(label)</text>"), "\(label)")
        }
        #expect(svg.contains("<title>1 failed</title>"))
        #expect(!plot(BenchTimeline()).contains("failed"))
    }

    @Test("A run without an answer can be plotted, and its title is escaped")
    func nothing() {
        var timeline = BenchTimeline()
        #expect(plot(timeline).hasSuffix("</svg>\n"))
        timeline.failed(at: 0)
        let svg = plot(timeline, "<b> & co")
        #expect(svg.contains(">&lt;b&gt; &amp; co</text>") && svg.contains("<title>1 failed</title>"))
    }

    @Test(
        "The top of a scale is 1, 2 or 5 times a power of ten",
        arguments: [
            (0, 1), (1, 1), (1.5, 2), (3, 5), (5.5, 10), (99, 100), (101, 200), (0.3, 0.5), (.infinity, 1),
        ] as [(Double, Double)])
    func scales(_ value: Double, _ top: Double) {
        #expect(abs(BenchPlot.roundedUp(value) - top) < 1e-9)
    }
}
