import Foundation
import TestSupport
import Testing

@testable import RaftCommand

/// Nodes that are started one by one, as operators do, with their own certificates, addresses and directories.
final class ServedCluster {
    let directory: TemporaryDirectory
    let addresses: [Int: String]
    /// The program of the nodes that are started next. A service of actors has the same flags as `raft serve`.
    var program = "raft"
    /// Further variables of those nodes.
    var environment: [String: String] = [:]
    /// The members that use another CA file than `ca.pem`.
    var authorityFiles: [Int: String] = [:]
    private(set) var programs: [Int: RunningProgram] = [:]
    private let layout: DevLayout
    let electionTimeout: Duration

    var members: String { list(addresses.keys.sorted()) }
    func list(_ ids: [Int]) -> String { ids.map { "\($0)=\(addresses[$0]!)" }.joined(separator: ",") }
    func file(_ name: String) -> String { directory.file(name) }

    /// Creates the certificates but starts no node.
    init(_ count: Int, name: String = "test", electionTimeout: Duration = .milliseconds(400)) async throws {
        self.electionTimeout = electionTimeout
        directory = try TemporaryDirectory()
        // The file names that `raft cert` chooses, because tests use it to renew and revoke them.
        layout = DevLayout(
            directory: directory.path, addresses: try Ports.forTest(count).map { "127.0.0.1:\($0)" }, name: name,
            users: ("app", "ops"),
            stem: { ["client": "client-app", "admin": "admin-ops"][$0] ?? $0.replacing("node", with: "peer") })
        addresses = Dictionary(uniqueKeysWithValues: zip(1..., layout.addresses))
        try layout.certify(authority: "test authority")
        let context = try ClusterContext.load(layout.contextFile)
        // For requests to one particular node.
        for (id, address) in addresses {
            let alone = ClusterContext(
                cluster: name, endpoints: [address], ca: "ca.pem", client: context.client, admin: context.admin)
            try alone.write(file("only-\(id).json"))
        }
    }

    /// Runs a command in the directory, with the context file.
    func run(_ arguments: String..., input: String = "") async throws -> RaftProgram.Ending {
        try await run(arguments, input: input)
    }

    private func run(_ arguments: [String], input: String = "") async throws -> RaftProgram.Ending {
        try await RaftProgram.run(
            arguments, input: Data(input.utf8), environment: ["RAFT_CONTEXT": file("context.json")], in: directory.path)
    }

    /// Like ``run(_:input:)``, but the command must succeed. It is repeated while there is no leader.
    @discardableResult func require(_ arguments: String...) async throws -> String {
        var text = ""
        try await eventually(arguments.joined(separator: " ")) {
            let ending = try await self.run(arguments)
            text = ending.text
            guard ending.code == 0 || ending.isTemporary else {
                throw Unexpected("\(arguments.joined(separator: " ")): \(ending.code) \(ending.errors)")
            }
            return ending.code == 0
        }
        return text
    }

    /// Runs `cert revoke` on a machine without a context, where it only writes the list.
    func writeList(_ arguments: String...) async throws {
        try await shell("$RAFT cert revoke \(arguments.joined(separator: " ")) || [ $? = 4 ]")
    }

    /// Runs a script in the directory. Each of its commands must succeed.
    @discardableResult func shell(_ script: String) async throws -> String {
        let ending = try await RaftProgram.shell(
            "set -e\n" + script, environment: ["RAFT_CONTEXT": file("no-context")], in: directory.path)
        guard ending.code == 0 else { throw Unexpected("\(script): \(ending.code) \(ending.errors)") }
        return ending.text
    }

    /// Starts a node and returns once it listens.
    func start(_ id: Int, data: String, _ options: String..., openFiles: Int? = nil) async throws {
        try await start(id, data: data, options: options, openFiles: openFiles)
    }

    func start(_ id: Int, data: String, options: [String], openFiles: Int? = nil) async throws {
        let program = try launch(id, data: data, options, openFiles: openFiles)
        programs[id] = program
        try await eventually("node \(id) listens") {
            guard program.isRunning else { throw Unexpected("node \(id) ended: \(program.errors)") }
            return program.errors.contains("listens on ")
        }
    }

    /// Starts a node that is expected to fail, and returns how it ended.
    func failure(_ id: Int, data: String, _ options: String...) async throws -> RaftProgram.Ending {
        try await launch(id, data: data, options).ending()
    }

    private func launch(
        _ id: Int, data: String, _ options: [String], openFiles: Int? = nil
    ) throws -> RunningProgram {
        let arguments = layout.serveArguments(id, data: file(data)).map {
            $0 == file("ca.pem") ? authorityFiles[id] ?? $0 : $0
        }
        return try RaftProgram.start(
            arguments + options, program: program,
            environment: [
                "RAFT_ELECTION_TIMEOUT": "\(Int(electionTimeout / .milliseconds(1)))ms",
                "RAFT_HEARTBEAT": "\(Int(electionTimeout / .milliseconds(8)))ms",
            ].merging(environment) { $1 }, in: directory.path, openFiles: openFiles)
    }

    /// Starts the first nodes for the first time, each in a directory `data-ID`.
    func bootstrap(_ ids: [Int]) async throws {
        for id in ids { try await start(id, data: "data-\(id)", "--bootstrap", "--members", list(ids)) }
    }

    func stop(_ id: Int, _ signal: Int32 = SIGTERM) async throws {
        guard let program = programs.removeValue(forKey: id) else { return }
        program.signal(signal)
        let errors = try await program.ending().errors
        #expect(!errors.contains("EventLoop that has already shut down"), "SwiftNIO reports a use after the end")
    }

    /// The log output of a node.
    func log(of id: Int) -> String { programs[id]?.errors ?? "" }

    func putUntilDone(_ key: String, _ value: String) async throws {
        try await eventually("put \(key) is acknowledged") {
            try await self.run("put", key, value, "--timeout", "3s").code == 0
        }
    }

    /// Puts a key and returns its revision.
    func revision(of key: String, _ value: String) async throws -> Int {
        try await putUntilDone(key, value)
        let found = try await require("get", key, "-o", "json")
        return try #require(found.firstMatch(of: /"revision":(\d+)/).flatMap { Int($0.1) })
    }

    /// Expects that revisions and a lease of an earlier cluster are refused with the reason.
    func expectNothingFits(revisions: [Int], lease: String) async throws {
        let now = try await revision(of: "now", "1")
        for revision in revisions {
            #expect(revision < now / 2)
            let watch = try await run("watch", "", "--prefix", "--from", "\(revision)", "--limit", "1")
            #expect(watch.code == 1 && watch.errors.contains("not kept any more"), "\(watch.errors)")
        }
        let kept = try await run("lease", "revoke", lease)
        #expect(kept.code == 3 && kept.errors.contains("there is no lease"), "\(kept.errors)")
    }

    func members() async throws -> MemberTests.Members {
        let text = try await require("member", "list", "-o", "json")
        return try JSONDecoder().decode(MemberTests.Members.self, from: Data(text.utf8))
    }
}
