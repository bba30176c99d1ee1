package import Raft
internal import RaftTransport

extension ClusterAdministration {
    /// Returns the spans of a trace that one node still has in memory. Needs no leader.
    ///
    /// - Parameter now: returns the time on the clock on which the spans are returned.
    package func spans(
        of trace: TraceID, at endpoint: String, now: () -> Duration, timeout: Duration
    ) async throws(RaftClientError) -> (node: NodeID, spans: [RecordedSpan]) {
        let request = ReadTraceRequest(trace: trace).encoded()
        nonisolated(nonsending) func ask() async throws(RaftClientError) -> ReadTraceResponse {
            try await router.ask(endpoint, ClientMethods.readTrace, request, timeout) { bytes throws(RPCStatus) in
                try ReadTraceResponse(decoding: bytes, of: trace)
            }
        }
        // The first call may have to connect. The second one takes one round trip, and the node answers in the middle of it.
        _ = try await ask()
        let asked = now()
        let answer = try await ask()
        let answered = asked + (now() - asked) / 2
        return (answer.node, answer.spans.map { $0.moved(by: answered) })
    }
}
