internal import Raft
internal import RaftClient

/// Traces the calls of one command, and prints what every node did for them.
struct CommandTrace {
    let recorder: SpanRecorder
    private let trace: TraceID

    /// How long to wait for the last spans. Followers apply an entry when they learn with the next heartbeat that it is
    /// committed.
    private static let delay = Duration.milliseconds(300)

    init() {
        let start = ContinuousClock.now
        trace = TraceID(high: .random(in: 1 ... .max), low: .random(in: 1 ... .max))
        recorder = SpanRecorder(seed: .random(in: .min ... .max), trace: trace) { ContinuousClock.now - start }
    }

    /// - Parameter endpoints: the nodes to ask for their spans.
    func report(_ client: AdminClient, _ endpoints: [String]) async {
        try? await Task.sleep(for: Self.delay)
        var view = TraceView(trace: trace)
        view.add(recorder.spans(of: trace), from: "client")
        let answers = await client.askEach(endpoints, retries: false) { [trace, recorder] in
            try await client.spans(of: trace, at: $0, now: recorder.now, timeout: .seconds(1))
        }
        for (endpoint, result) in answers {
            do throws(RaftClientError) {
                let answer = try result.get()
                view.add(answer.spans, from: "node \(answer.node)")
            } catch {
                Console.error("the spans of \(endpoint) are missing: \(error.message)")
            }
        }
        Console.error(view.text, prefix: "", ending: "")
    }
}
