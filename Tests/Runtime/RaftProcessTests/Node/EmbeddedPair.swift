import Logging
import RaftProtocol
import RaftStorage
import TestSupport

@testable import Raft
@testable import RaftProcess
@testable import RaftTransport

/// Two voters on real sockets and directories. Node 1 leads and is in paris, node 2 follows and is in rome.
struct EmbeddedPair {
    struct Sum: InMemoryStateMachine {
        struct Add: ReplicatedCommand {
            var amount: UInt8 = 1
            init() {}
            init(decoding bytes: ArraySlice<UInt8>) throws { amount = bytes.first ?? 0 }
            func encode(into bytes: inout [UInt8]) { bytes.append(amount) }
        }

        var total = 0
        mutating func apply(_ command: Add, at id: LogID) -> Int {
            total += Int(command.amount)
            return total
        }

        static let makesSnapshots = true
        func snapshot() -> StateSnapshot { StateSnapshot { [total] write in try write(ArraySlice("\(total)".utf8)) } }
        mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
            total = Int(String(decoding: try contents.all(), as: UTF8.self)) ?? 0
        }
    }

    struct Member {
        let server: NodeServer
        let node: RaftNode<Sum>
        var address: String { "127.0.0.1:\(server.shared.server.port)" }
        var activity: MemberStatus.Activity { server.shared.activity.report(server.shared.server) }
    }

    let directory: TemporaryDirectory
    let leader: Member
    let follower: Member

    static func run(as kind: NodeStart.Starter = .program, _ body: (EmbeddedPair) async throws -> Void) async throws {
        let directory = try TemporaryDirectory()
        let authority = try CertificateAuthority(name: "test")
        try authority.write(certificate: directory.file("ca.pem"), key: directory.file("ca-key.pem"))
        let leader = try await start(1, in: "paris", kind, directory, authority)
        let follower = try await start(2, in: "rome", kind, directory, authority)
        var failure: (any Error)?
        do {
            try await leader.node.untilLeader()
            try await leader.node.barrier()
            try await settled { try await leader.node.membership.changeAddress(of: 1, to: leader.address) }
            try await settled { try await leader.node.membership.add(2, at: follower.address, blocking: true) }
            try await settled { try await leader.node.membership.promote(2) }
            try await eventually("both zones are recorded") {
                leader.node.status.configuration?.zones == ["paris", "rome"]
            }
            try await body(EmbeddedPair(directory: directory, leader: leader, follower: follower))
        } catch {
            failure = error
        }
        for member in [follower, leader] {
            await member.node.stop()
            await member.server.close()
        }
        withExtendedLifetime(directory) {}
        if let failure { throw failure }
    }

    /// Repeats a change while the leader is busy with one of its own, such as recording a zone.
    static func settled(_ change: () async throws -> Void) async throws {
        while true {
            do { return try await change() } catch let error as RaftError where error.code == .changeInProgress {
                try await Task.sleep(for: .milliseconds(10))
            }
        }
    }

    private static func start(
        _ id: NodeID, in zone: String, _ kind: NodeStart.Starter, _ directory: TemporaryDirectory,
        _ authority: CertificateAuthority
    ) async throws -> Member {
        var settings = ProcessSettings(kind, Configuration(id: id, cluster: "test"))
        settings.node.zone = zone
        settings.system.residentBytes = { 100 << 20 }
        settings.system.memoryLimit = { 1 << 30 }
        settings.node.electionTimeout = .seconds(2)...(.seconds(4))
        settings.directory = directory.file("data-\(id)")
        settings.listen = "127.0.0.1:0"
        settings.metrics = "127.0.0.1:0"
        settings.tls = TLSFiles(
            certificate: directory.file("\(id).pem"), key: directory.file("\(id)-key.pem"), ca: directory.file("ca.pem")
        )
        try authority.issue(Principal(cluster: "test", node: id))
            .write(certificate: directory.file("\(id).pem"), key: directory.file("\(id)-key.pem"))
        settings.origin = id == 1 ? .bootstrap : .join
        settings.members = id == 1 ? try ClusterConfiguration(voters: [.init(id: 1, address: "127.0.0.1:9")]) : nil
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let server = try await NodeServer.open(settings, Rejoiner(settings, logger: logger), logger: logger)
        let member = try server.makeNode(Sum(), server.configuration)
        server.serve(member, MachineServices())
        try await member.node.start()
        return Member(server: server, node: member.node)
    }
}
