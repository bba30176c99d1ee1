import Foundation
import RaftActors

/// Three members that replicate a list of tokens.
protocol Cluster: Sendable {
    /// The tokens whose effects have run; nil if this cluster has no effects.
    var performedTokens: Set<Int>? { get }

    /// Runs a member with the data of its last run, until `body` returns or the task is cancelled.
    func run(_ id: NodeID, _ body: @escaping @Sendable (any Member) async -> Void) async throws
}

/// The calls of a member, which may have stopped. Each chooses at random among the ways to make it.
protocol Member: Sendable {
    var executor: (any TaskExecutor)? { get }

    /// Returns the length of the list that ends with `token`.
    func append(_ token: Int, timeout: Duration) async throws -> Int
    /// A linearizable read.
    func tail(timeout: Duration) async throws -> Tail
    /// Waits until the list is longer than `count`. Returns nil if a stream has ended first.
    func tail(after count: Int, timeout: Duration?) async throws -> Tail?
    /// A call that does not concern the list.
    func disturb(timeout: Duration?) async throws
    func allTokens() async throws -> [Int]
}

/// The end of the list at some time.
struct Tail: Codable, Hashable {
    var count: Int
    var token: Int?

    init(count: Int, token: Int?) {
        self.count = count
        self.token = token
    }

    init(of tokens: some BidirectionalCollection<Int>) { self.init(count: tokens.count, token: tokens.last) }
}

/// The addresses, certificates and directories of the members.
struct Site {
    static let ids: [NodeID] = [1, 2, 3]
    let port: Int

    var addresses: [NodeID: String] { Dictionary(uniqueKeysWithValues: Self.ids.map { ($0, address(of: $0)) }) }

    func address(of id: NodeID) -> String { "127.0.0.1:\(port + Int(id.rawValue) - 1)" }

    func tls(of id: NodeID) -> TLSFiles { TLSFiles(certificate: "\(id).pem", key: "\(id)-key.pem", ca: "ca.pem") }

    func directory(of id: NodeID) -> String { "data/\(id)" }

    func emptyDirectories() throws {
        try? FileManager.default.removeItem(atPath: "data")
        try FileManager.default.createDirectory(atPath: "data", withIntermediateDirectories: false)
    }
}

/// Makes elections and snapshots so frequent that stops meet them.
func hurry(_ configuration: inout Configuration) {
    configuration.heartbeatInterval = .milliseconds(40)
    configuration.electionTimeout = .milliseconds(200)...(.milliseconds(400))
    configuration.snapshotPolicy = SnapshotPolicy(entryCount: 50)
    configuration.maximumKeptEntries = 10
}
