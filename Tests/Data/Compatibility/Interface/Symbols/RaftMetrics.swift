import CoreMetrics
import Raft
import RaftMetrics

// Uses every public symbol that RaftMetrics had in the released version. This code is compiled and never run.

func usesNodeMetrics(_ it: inout NodeMetrics) async throws {
    _ = NodeMetrics(factory: given((any MetricsFactory).self))
    _ = NodeMetrics()
    it.report(given(NodeStatus.self))
    await it.run(given(RaftNode<AMachine>.self))
}
