import RaftActors
import Synchronization

/// The actor `main` has the list. It sends each token to another actor, which requests an effect for it.
struct TokenActor: ReplicatedActor {
    typealias Effect = Int
    static let kind = "tokens"
    static let messages: [any ActorMessage<Self>.Type] = [Append.self, Announce.self]
    static let queries: [any ActorQuery<Self>.Type] = [GetTail.self, GetAll.self]
    var tokens: [Int] = []

    struct Append: ActorMessage {
        static let name = "append"
        var token: Int

        func apply(to list: inout TokenActor, in context: inout TokenActor.Context) -> Int {
            list.tokens.append(token)
            context.send(Announce(token: token), to: "announcer-\(token % 4)")
            return list.tokens.count
        }
    }

    struct Announce: ActorMessage {
        static let name = "announce"
        var token: Int

        func apply(to list: inout TokenActor, in context: inout TokenActor.Context) { context.request(token) }
    }

    struct GetTail: ActorQuery {
        static let name = "tail"

        func answer(from list: TokenActor) -> Tail { Tail(of: list.tokens) }
    }

    struct GetAll: ActorQuery {
        static let name = "all"

        func answer(from list: TokenActor) -> [Int] { list.tokens }
    }
}

enum TokenService: ActorService {
    static let actors: [any ReplicatedActor.Type] = [TokenActor.self]
    static let groupCount = 2

    static func allows(_ call: ActorCall) -> Bool { false }
}

/// Hosts of actors, with effects that sleep, fail and time out.
final class HostCluster: Cluster {
    private struct EffectFailure: Error {}

    private let site: Site
    private let performed = Mutex<Set<Int>>([])
    var performedTokens: Set<Int>? { performed.withLock { $0 } }

    init(site: Site) { self.site = site }

    func run(_ id: NodeID, _ body: @escaping @Sendable (any Member) async -> Void) async throws {
        try await withActorHost(
            TokenService.self, id: id, directory: site.directory(of: id), listen: site.address(of: id),
            tls: site.tls(of: id), hosts: site.addresses, bootstrap: true, effectTimeout: .milliseconds(500),
            configure: hurry
        ) { host in
            host.onEffect(of: TokenActor.self) { token, _, _, _ in try await self.perform(token) }
            await body(HostMember(host: host))
        }
    }

    private func perform(_ token: Int) async throws {
        try await Task.sleep(for: Chance.oneIn(50) ? .seconds(1) : Chance.duration(upTo: .milliseconds(20)))
        if Chance.oneIn(20) { throw EffectFailure() }
        performed.withLock { _ = $0.insert(token) }
    }
}

struct HostMember: Member {
    let host: ActorHost<TokenService>
    var executor: (any TaskExecutor)? { nil }
    private var list: ActorReference<TokenService, TokenActor> { host.actor(TokenActor.self, "main") }

    func append(_ token: Int, timeout: Duration) async throws -> Int {
        let message = TokenActor.Append(token: token)
        if Chance.oneIn(3) { return try await list.send(message, key: "\(token)", timeout: timeout) }
        return try await list.send(message, timeout: timeout)
    }

    func tail(timeout: Duration) async throws -> Tail { try await list.query(TokenActor.GetTail(), timeout: timeout) }

    func tail(after count: Int, timeout: Duration?) async throws -> Tail? {
        if Chance.oneIn(3) {
            return try await list.changes(of: TokenActor.GetTail()).first { $0.value.count > count }?.value
        }
        return try await list.until(TokenActor.GetTail(), within: timeout) { $0.count > count }.value
    }

    func disturb(timeout: Duration?) async throws {
        if Chance.oneIn(2) { return try await host.untilReady(within: timeout ?? .seconds(3600)) }
        _ = try await host.ids(of: TokenActor.self, timeout: timeout)
    }

    func allTokens() async throws -> [Int] { try await list.query(TokenActor.GetAll()) }
}
