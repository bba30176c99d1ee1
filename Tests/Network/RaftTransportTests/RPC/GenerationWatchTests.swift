import Raft
import TestSupport
import Testing

@testable import RaftTransport

@Suite("The generations that a client uses", .live, .timeLimit(.minutes(20)))
struct GenerationWatchTests {
    private static let drill = ClusterGeneration(id: 0x7D11_1D11)
    private let authority: TestAuthority
    init() throws { authority = try TestAuthority() }

    private func servers(_ generations: ClusterGeneration...) throws -> [TestServer] {
        try generations.map { generation in
            let server = try TestServer(authority)
            server.server.announce { generation }
            return server
        }
    }

    /// Returns nil if the first call is refused. It must then not have reached the server.
    private func connect(_ server: TestServer, _ watch: GenerationWatch?) async throws -> RPCConnection? {
        let connection = try await RPCConnection.connectEagerly(
            to: server.endpoint, tls: authority.context(.client, "alice"), purpose: .client, on: server.group,
            timeout: .seconds(120), generations: watch)
        connection.call(Methods.never, [], timeout: .seconds(600)) { _ in }
        do throws(RPCStatus) {
            _ = try await connection.call(Methods.echo, [1], timeout: .seconds(120))
            _ = await server.arrivals.next()
            return connection
        } catch {
            #expect(!error.wasSent && error.message.contains("generation"), "\(error.message)")
            #expect(server.arrivals.calls.withLock { $0.isEmpty })
            return nil
        }
    }

    @Test("A client that meets a later generation leaves the earlier ones, and does not return")
    func leaves() async throws {
        let all = try servers(
            .init(id: 5), .init(id: 6, attempt: 1, superseded: [5]), .init(id: 7, attempt: 2, superseded: [5]))
        let watch = GenerationWatch(endpoints: all.map(\.endpoint))
        var earlier = try #require(try await connect(all[0], watch))
        for server in all.dropFirst() {
            let later = try #require(try await connect(server, watch))
            try await eventually("the earlier connection has closed") { [earlier] in !earlier.isOpen }
            earlier = later
        }
        for server in all.dropLast() { #expect(try await connect(server, watch) == nil) }
        #expect(try await connect(all[0], nil) != nil)
        for server in all { await server.server.stop() }
    }

    @Test("A client of production makes no call at a drill, even if it meets the drill first")
    func avoidsDrill() async throws {
        let all = try servers(Self.drill, .init(id: 5))
        let watch = GenerationWatch(endpoints: all.map(\.endpoint))
        #expect(try await connect(all[0], watch) == nil)
        #expect(try await connect(all[1], watch) != nil)
        #expect(try await connect(all[0], watch) == nil)
        for server in all { await server.server.stop() }
    }

    @Test("A client that lists only a drill uses all its members, and no member of production that they name")
    func usesDrill() async throws {
        let all = try servers(Self.drill, Self.drill, Self.drill, .init(id: 5))
        let watch = GenerationWatch(endpoints: [all[0].endpoint, all[1].endpoint, "silent:1"])
        watch.failed(at: "silent:1")
        #expect(try await connect(all[0], watch) == nil)
        for server in [all[1], all[0], all[2]] { #expect(try await connect(server, watch) != nil) }
        #expect(try await connect(all[3], watch) == nil)
        for server in all { await server.server.stop() }
    }

    @Test("An administrator reaches all that it lists, but follows a drill to no member of production")
    func administrator() {
        var seen = SeenGenerations(listed: ["a", "b"], isAdministrator: true)
        let production = ClusterGeneration(id: 5)
        #expect(seen.demand(at: "a").refusal(of: Self.drill) == nil)
        seen.accepted(Self.drill, at: "a")
        #expect(
            seen.demand(at: "c").refusal(of: production) != nil && seen.demand(at: "c").refusal(of: Self.drill) == nil)
        seen.accepted(ClusterGeneration(id: 6, superseded: [5]), at: "b")
        #expect(seen.demand(at: "c").refusal(of: production) == nil)
    }

    @Test("An administrator knows which of its endpoints are superseded or a drill, in whatever order it meets them")
    func refusals() {
        let all: [(String, ClusterGeneration)] = [
            ("old", .init(id: 5)), ("new", .init(id: 6, superseded: [5])), ("drill", Self.drill),
            ("unrelated", .init(id: 8, superseded: [7])),
        ]
        for order in [all, all.reversed()] {
            var seen = SeenGenerations(listed: all.map(\.0), isAdministrator: true)
            for (endpoint, generation) in order {
                #expect(!seen.hasTriedAll)
                seen.accepted(generation, at: endpoint)
            }
            #expect(seen.hasTriedAll)
            #expect(all.map(\.0).filter { seen.refusal(at: $0) != nil } == ["old", "drill"])
            #expect(all.map(\.0).filter { seen.isRival(of: "new", $0) } == ["unrelated"])
        }
    }

    @Test("An earlier release counts as production, and an empty node as neither")
    func unknown() {
        for generation in [nil, ClusterGeneration(id: 0)] {
            var seen = SeenGenerations(listed: ["a", "b"])
            seen.accepted(generation, at: "a")
            #expect((seen.demand(at: "b").refusal(of: Self.drill) == nil) == (generation != nil))
        }
    }
}
