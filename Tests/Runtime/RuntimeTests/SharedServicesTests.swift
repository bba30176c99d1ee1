import Foundation
import RaftActors
import RaftStorage
import TestSupport
import Testing

@Suite("The services that nodes and hosts have in common", .loopbackRange, .live, .timeLimit(.minutes(20)))
struct SharedServicesTests {
    private static let patience = Duration.seconds(200)
    private let lab: RuntimeLab
    /// No other test listens on this network, and outgoing connections take none of its ports.
    private let address = "127.79.\(Int.random(in: 0...255)).\(Int.random(in: 1...250))"
    private var endpoint: String { address + ":7001" }
    private var health: String { lab.directory.file("health") }
    private var segment: String { lab.data(1) + "/log/0000000000000001.segment" }

    /// Its snapshots fail, so a damaged entry is never repaired.
    private struct Unsaveable: StateMachine, Codable {
        mutating func apply(_ command: Counter.Add, at id: LogID) -> Int { command.amount }
        func encode(to encoder: any Encoder) throws { throw CocoaError(.fileWriteUnknown) }
    }

    init() throws { lab = try RuntimeLab() }

    private func run(
        onHost: Bool, audit: String? = nil,
        _ body: @escaping @Sendable (RaftNode<Unsaveable>) async throws -> Void = { _ in }
    ) async throws {
        func configure(_ configuration: inout Configuration) {
            (configuration.scrubInterval, configuration.acceptsChangedReplay) = (.milliseconds(200), true)
        }
        guard onHost else {
            var options = NodeOptions<Unsaveable>()
            (options.metrics, options.health, options.audit) = (address + ":7002", health, audit)
            return try await withRaftNode(
                id: 1, directory: lab.data(1), machine: Unsaveable(), listen: endpoint, tls: lab.files(1),
                members: [1: endpoint], options: options, configure: configure, logger: lab.logger, body)
        }
        var options = HostOptions()
        (options.metrics, options.health, options.audit) = (address + ":7002", health, audit)
        try await withRaftHost(
            id: 1, directory: lab.data(1), listen: endpoint, tls: lab.files(1), hosts: [1: endpoint], options: options,
            configure: configure, logger: lab.logger, machine: { _ in Unsaveable() },
            { host in
                try await host.create("a", on: [1], timeout: Self.patience)
                try await body(host.group("a"))
            })
    }

    @Test("A wrong option is refused before the directory is made", arguments: [false, true])
    func wrongOption(onHost: Bool) async throws {
        let error = await #expect(throws: RaftError.self) {
            try await run(onHost: onHost, audit: lab.directory.file("none/audit"))
        }
        #expect(error?.code == .invalidConfiguration)
        #expect(!FileManager.default.fileExists(atPath: lab.data(1)))
    }

    @Test("A start that fails at the log gives back its ports, its socket and its directory", arguments: [false, true])
    func failedStart(onHost: Bool) async throws {
        try await run(onHost: onHost) { try await RuntimeLab.propose(.init(amount: 1), $0) }
        let file = try POSIXFileSystem().open(segment, .readWrite)
        let header = try file.bytes(0..<32)
        try file.write(header.map { ~$0 }, at: 0)
        #expect(await #expect(throws: RaftError.self) { try await run(onHost: onHost) }?.code == .corrupt)
        #expect(!FileManager.default.fileExists(atPath: health))
        try file.write(header, at: 0)
        // A child process of another test holds copies of all descriptors until it has started its program.
        try await eventually("the next start", limit: Self.patience) { (try? await run(onHost: onHost)) != nil }
    }

    @Test("The status shows what the scrubber has done and found", arguments: [false, true])
    func damage(onHost: Bool) async throws {
        let (certificate, key) = (lab.directory.file("ops.pem"), lab.directory.file("ops-key.pem"))
        try lab.authority.issue(Principal(cluster: "test", role: .admin, name: "ops"))
            .write(certificate: certificate, key: key)
        let tls = TLSFiles(certificate: certificate, key: key, ca: lab.directory.file("ca.pem"))
        let admin = try AdminClient(endpoints: [endpoint], inGroup: onHost ? "a" : nil, tls: tls)
        try await run(onHost: onHost) { node in
            @Sendable func activity() async throws -> MemberStatus.Activity? {
                try await admin.status(of: endpoint, timeout: Self.patience).activity
            }
            try await eventually("a pass", limit: Self.patience) { try await activity()?.scrubCount ?? 0 > 0 }
            try await ScrubbingTests.addAndDamage(node, in: segment)
            try await eventually("the damage", limit: Self.patience) { try await activity()?.damageCount ?? 0 > 0 }
        }
        await admin.close()
    }
}
