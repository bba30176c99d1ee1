import Foundation
import RaftActors
import TestSupport

/// Two lines that a program has anyway: a state machine whose commands and state are Codable.
struct Counter: StateMachine, Codable {
    struct Add: ReplicatedCommand, Codable {
        var amount: Int
        var padding: [UInt8]?
    }
    private(set) var total = 0
    mutating func apply(_ command: Add, at id: LogID) -> Int {
        total += command.amount
        return total
    }
}

/// One that makes no snapshots.
struct Forgetful: InMemoryStateMachine {
    mutating func apply(_ command: Counter.Add, at id: LogID) -> Int { command.amount }
}

/// Certificates and directories of nodes that run in this process.
struct RuntimeLab {
    let directory: TemporaryDirectory
    let authority: CertificateAuthority
    let warnings = Locked<[String]>([])

    init(nodes: ClosedRange<UInt64> = 1...1) throws {
        directory = try TemporaryDirectory()
        authority = try CertificateAuthority(name: "test")
        try authority.write(certificate: directory.file("ca.pem"), key: directory.file("ca-key.pem"))
        for id in nodes {
            try authority.issue(Principal(cluster: "test", node: NodeID(id)))
                .write(certificate: directory.file("\(id).pem"), key: directory.file("\(id)-key.pem"))
        }
    }

    func files(_ id: NodeID) -> TLSFiles {
        TLSFiles(
            certificate: directory.file("\(id).pem"), key: directory.file("\(id)-key.pem"), ca: directory.file("ca.pem")
        )
    }

    func data(_ id: NodeID) -> String { directory.file("data-\(id)") }

    var logger: Logger { Logger(label: "test") { _ in WarningLog(lines: warnings) } }

    /// Elections that a test need not wait long for.
    static func quick(_ configuration: inout Configuration) {
        configuration.electionTimeout = .milliseconds(200)...(.milliseconds(400))
        configuration.heartbeatInterval = .milliseconds(50)
    }

    /// A node of this lab, which is the only member unless `members` says otherwise.
    func run<Value: Sendable>(
        _ id: NodeID = 1, listen: String = "127.0.0.1:0", members: InitialMembers = [1: "127.0.0.1:9"],
        _ body: @escaping @Sendable (RaftNode<Counter>) async throws -> Value
    ) async throws -> Value {
        try await withRaftNode(
            id: id, directory: data(id), machine: Counter(), listen: listen, tls: files(id), members: members,
            configure: Self.quick, logger: logger, body)
    }

    /// The only member, with any state machine. It purges its log up to each snapshot.
    func run<Machine: StateMachine, Value: Sendable>(
        with machine: sending Machine, _ body: @escaping @Sendable (RaftNode<Machine>) async throws -> Value
    ) async throws -> Value {
        try await withRaftNode(
            id: 1, directory: data(1), machine: machine, listen: "127.0.0.1:0", tls: files(1),
            members: [1: "127.0.0.1:9"],
            configure: {
                Self.quick(&$0)
                $0.maximumKeptEntries = 0
            }, logger: logger, body)
    }

    static func add(_ amount: Int, _ node: RaftNode<Counter>) async throws -> Int {
        try await propose(.init(amount: amount), node)
    }

    /// Proposes as soon as somebody leads.
    @discardableResult
    static func propose<Machine>(_ command: Machine.Command, _ node: RaftNode<Machine>) async throws -> Machine.Output
    where Machine.Output: ReplicatedOutput {
        while true {
            do {
                return try await node.propose(command, options: .init(timeout: .seconds(20), forwarding: .toLeader()))
            } catch {
                guard error.outcome == .nothingHappened, error.code != .cancelled else { throw error }
                try await Task.sleep(for: .milliseconds(20))
            }
        }
    }
}
