import Raft
import RaftClient
import RaftTransport
import Testing

@testable import RaftAdminTool
@testable import RaftCommand

@Suite("The timeout of a command")
struct CommandTimeoutTests {
    /// A node that accepts connections and answers nothing, in virtual time.
    private final class SilentNode: Connector, RaftClient.Channel, ClientClock {
        private let time = Locked(Duration.zero)
        let isOpen = true
        let isInDoubt = false

        var now: Duration { time.withLock { $0 } }
        func pause(_ duration: Duration) { time.withLock { $0 += duration } }
        func waitOut(_ duration: Duration) async throws { try await Task.sleep(for: .seconds(3600)) }
        func connect(to endpoint: String, purpose: Purpose, timeout: Duration) -> any RaftClient.Channel { self }
        func close() {}

        func call(_ method: RaftTransport.Method, _ request: [UInt8], timeout: Duration) throws(RPCStatus) -> [UInt8] {
            pause(timeout)
            throw RPCStatus(.deadlineExceeded, "no answer")
        }

        func openStream(_ method: RaftTransport.Method, _ listener: any ClientStreamListener) -> any ClientStream {
            fatalError("these tests open no stream")
        }
    }

    @Test("All calls of a command share its time, and use it up before they fail")
    func shared() async {
        let node = SilentNode()
        var options = RaftClientOptions()
        options.usesSessions = false
        options.timeout = .seconds(20)
        options.budget = TimeBudget(options.timeout, clock: node)
        let client = KeyValueClient(
            CallRouter(endpoints: ["a:1"], connector: node, options: options, clock: node, random: { 0 }))
        let context = ClusterContext(cluster: "x", endpoints: client.endpoints, ca: "")

        client.budget?.allowReport()
        _ = await Status.ask(client, client.endpoints)
        #expect(node.now == .seconds(15))
        await #expect(throws: RaftClientError.self) { try await Status.gather(client, context) }
        #expect(node.now > .seconds(19) && node.now <= .seconds(20))
        for _ in 1...2 {
            client.budget?.allowReport()
            await #expect(throws: RaftClientError.self) { try await client.put([1], [2]) }
        }
        #expect(node.now == .seconds(22))
        await client.close()
    }
}
