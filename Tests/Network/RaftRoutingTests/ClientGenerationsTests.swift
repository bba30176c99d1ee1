import Raft
import RaftTransport
import TestSupport
import Testing

@testable import RaftRouting

/// Connects at once, except to `silent`. Its clock ends the client's wait for other endpoints only on request.
private final class Endpoints: Connector, Channel, ClientClock {
    let dialled = Locked<[String]>([])
    let waits = Locked<[Duration]>([])
    let endsWaits = Locked(false)

    var now: Duration { .zero }
    func pause(_ duration: Duration) async throws {}
    func waitOut(_ duration: Duration) async throws {
        guard duration < .seconds(1) else { return try await Task.sleep(for: .seconds(1000)) }
        waits.withLock { $0.append(duration) }
        while !endsWaits.withLock({ $0 }) { try await Task.sleep(for: .milliseconds(5)) }
    }

    func connect(to endpoint: String, purpose: Purpose, timeout: Duration) async throws(RPCStatus) -> any Channel {
        dialled.withLock { $0.append(endpoint) }
        if endpoint == "silent" { try? await Task.sleep(for: .seconds(1000)) }
        return self
    }

    var isOpen: Bool { true }
    var isInDoubt: Bool { false }
    func close() {}
    func call(_ method: Method, _ request: [UInt8], timeout: Duration) -> [UInt8] { [] }
    func openStream(_ method: Method, _ listener: any ClientStreamListener) -> any ClientStream {
        preconditionFailure("no stream is opened")
    }
}

@Suite("A client's first contact with its endpoints", .timeLimit(.minutes(20)))
struct ClientGenerationsTests {
    private let nodes = Endpoints()

    private func pool(_ generations: ClientGenerations) -> ConnectionPool {
        ConnectionPool(nodes, generations: generations, clock: nodes, timeout: .seconds(5)) { _, _ in }
    }

    @Test("The first connection dials every endpoint once, and takes no call before all have been tried")
    func waitsForAll() async throws {
        let generations = ClientGenerations(endpoints: ["a", "b", "c"], timeout: .seconds(5))
        let pool = pool(generations)
        async let channel = pool.channel(to: "b", purpose: .client, within: .seconds(100))
        try await eventually("all three wait") { nodes.waits.withLock { $0.count == 3 } }
        for endpoint in ["a", "b", "c"] {
            #expect(pool.openChannel(to: "b", purpose: .client) == nil)
            generations.watch(for: .client).failed(at: endpoint)
        }
        _ = try await channel
        #expect(nodes.dialled.withLock { $0.sorted() } == ["a", "b", "c"])
        await pool.close()
    }

    @Test(
        "A silent endpoint delays a client once, and by no more than a quarter of its timeout", arguments: [100, 5000])
    func silentEndpoint(milliseconds: Int) async throws {
        nodes.endsWaits.withLock { $0 = true }
        let pool = pool(ClientGenerations(endpoints: ["a", "silent"], timeout: .milliseconds(milliseconds)))
        for endpoint in ["a", "leader"] {
            _ = try await pool.channel(to: endpoint, purpose: .client, within: .seconds(100))
        }
        #expect(nodes.waits.withLock { $0 } == [.milliseconds(min(milliseconds / 4, 250))])
        await pool.close()
    }

    @Test("An administrator waits long enough for a generation on another continent")
    func administrator() async throws {
        nodes.endsWaits.withLock { $0 = true }
        let pool = pool(ClientGenerations(endpoints: ["a", "silent"], timeout: .seconds(5)))
        _ = try await pool.channel(to: "a", purpose: .admin, within: .seconds(100))
        #expect(nodes.waits.withLock { $0 } == [.milliseconds(900)])
        await pool.close()
    }

    @Test("A client with one endpoint does not wait")
    func soleEndpoint() async throws {
        let pool = pool(ClientGenerations(endpoints: ["a"], timeout: .seconds(5)))
        _ = try await pool.channel(to: "a", purpose: .client, within: .seconds(100))
        #expect(nodes.waits.withLock { $0.isEmpty })
        await pool.close()
    }
}
