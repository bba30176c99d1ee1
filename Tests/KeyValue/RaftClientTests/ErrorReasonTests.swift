import Raft
import RaftKeyValueModel
import RaftTransport
import Testing

@testable import RaftClient

@Suite("The reason of a client's error")
struct ErrorReasonTests {
    private func error(_ status: RPCStatus, _ call: (KeyValueClient) async throws -> Void) async -> RaftClientError? {
        let cluster = FakeCluster()
        cluster.node("a") { _, _, _ throws(RPCStatus) in throw status }
        return await #expect(throws: RaftClientError.self) { try await call(cluster.client(["a"])) }
    }

    @Test("It reaches the caller after a refusal, after retries, and with an unknown outcome")
    func kept() async {
        let cases: [(RPCStatus, RaftClientError.Code, RaftClientError.Reason?)] = [
            (RPCStatus(refusing: "x", code: "noSpace"), .refused, .noSpace),
            (RPCStatus(refusing: "x"), .refused, nil),
            (RPCStatus(RaftError(.quorumAtRisk, "x")), .refused, .node(.quorumAtRisk)),
            (RPCStatus(RaftError(.outOfSpace, "x")), .unavailable, .node(.outOfSpace)),
            (RPCStatus(RaftError(.replyDropped, "x", outcome: .unknown)), .outcomeUnknown, .node(.replyDropped)),
        ]
        for (status, code, reason) in cases {
            let written = await error(status) { _ = try await $0.put([1], [2]) }
            #expect(written?.code == code && written?.reason == reason)
            let asked = await error(status) { _ = try await $0.status(of: "a") }
            #expect(asked?.reason == reason)
        }
    }

    @Test("A reason of a later release keeps its name")
    func later() async {
        let error = await error(RPCStatus(refusing: "x", code: "new")) { _ = try await $0.put([1], [2]) }
        #expect(error?.reason?.description == "new" && error?.code == .refused && error?.message == "a: x")
    }
}
