package import Foundation

/// A `raft dev` cluster in its own directory, on ports that the kernel chose.
package final class DevCluster {
    package let directory: TemporaryDirectory
    package private(set) var program: RunningProgram
    private let options: [String]

    package var data: String { directory.file("dev") }
    package var context: String { data + "/context.json" }

    /// Short, because tests wait for elections, but long enough for debug builds on an overloaded machine: if a leader
    /// steps down during a put, the outcome is unknown, as it should be.
    private static let environment = ["RAFT_ELECTION_TIMEOUT": "1s", "RAFT_HEARTBEAT": "100ms"]

    /// Starts the cluster and returns once it has a leader.
    package init(_ options: [String] = []) async throws {
        directory = try TemporaryDirectory()
        self.options = options
        program = try Self.launch(directory, ["--base-port", "0"] + options)
        try await waitForReport()
    }

    deinit {
        program.signal(SIGKILL)
        for id in 1...9 { if let pid = processID(of: id) { kill(pid, SIGKILL) } }
    }

    private static func launch(_ directory: TemporaryDirectory, _ options: [String]) throws -> RunningProgram {
        try RaftProgram.start(
            ["dev", "--data", directory.file("dev")] + options, environment: environment, in: directory.path)
    }

    private func waitForReport() async throws {
        try await eventually("raft dev reports a leader") {
            guard self.program.isRunning else { throw Unexpected("raft dev ended: \(self.program.errors)") }
            return self.program.output.contains("Ctrl-C stops the nodes")
        }
    }

    /// Sends Ctrl-C and returns how the program ended.
    package func stop() async throws -> RaftProgram.Ending {
        program.signal(SIGINT)
        return try await program.ending()
    }

    /// Runs the same command again.
    package func startAgain() async throws {
        program = try Self.launch(directory, options)
        try await waitForReport()
    }

    /// Runs a client command against this cluster.
    package func run(_ arguments: String..., input: Data = Data()) async throws -> RaftProgram.Ending {
        try await RaftProgram.run(arguments + ["--context", context], input: input, in: directory.path)
    }

    /// The process id of a node, found by its arguments as an operator would find it.
    package func processID(of node: Int) -> Int32? {
        let data = "\(self.data)/node-\(node)"
        #if os(Linux)
            let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
            return names.compactMap { Int32($0) }.first { pid in
                guard let bytes = FileManager.default.contents(atPath: "/proc/\(pid)/cmdline") else { return false }
                let words = bytes.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
                return words.contains("serve") && words.contains(data)
            }
        #else
            let (search, output) = (Process(), Pipe())
            search.executableURL = URL(filePath: "/usr/bin/pgrep")
            search.arguments = ["-f", " serve .*\(data)( |$)"]
            search.standardOutput = output
            guard (try? search.start()) != nil else { return nil }
            let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
            return Int32(text.prefix(while: \.isNumber))
        #endif
    }

    package struct NodeLine: Decodable {
        package let id: Int?
        package let role: String?
        package let applied: Int?
        package let commit: Int?
        package let reachable: Bool
        package let unavailableReason: String?
    }
    package struct StatusLine: Decodable {
        package let leader: Int?
        package let term: Int
        package let nodes: [NodeLine]
    }

    /// Asks again while no node answers in time.
    package func status() async throws -> StatusLine {
        var output = Data()
        try await eventually("a node reports its status") {
            let ending = try await self.run("status", "-o", "json", "--timeout", "2s")
            guard ending.code == 0 || ending.isTemporary else {
                throw Unexpected("status: \(ending.code) \(ending.errors)")
            }
            output = ending.output
            return ending.code == 0
        }
        return try JSONDecoder().decode(StatusLine.self, from: output)
    }

    package func leader() async throws -> Int {
        var leader = 0
        try await eventually("there is a leader") {
            guard let found = try await self.status().leader else { return false }
            leader = found
            return true
        }
        return leader
    }

    /// Waits until every node serves and has applied as much as the leader.
    ///
    /// - Parameter writing: whether writes continue, so that only nodes far behind can be distinguished from others.
    package func waitUntilAllCaughtUp(writing: Bool = false) async throws {
        try await eventually("every node has caught up") {
            let nodes = try await self.status().nodes
            let applied = nodes.map { $0.applied ?? -1 }
            return nodes.allSatisfy { $0.reachable && $0.unavailableReason == nil }
                && nodes.contains { $0.role == "leader" }
                && applied.max()! - applied.min()! <= (writing ? 1000 : 0)
        }
    }

    package func endpoints() throws -> [String] {
        struct Context: Decodable { let endpoints: [String] }
        return try JSONDecoder().decode(Context.self, from: Data(contentsOf: URL(fileURLWithPath: context))).endpoints
    }

    /// Sets a key. Retries as long as nothing happened or the outcome is unknown.
    package func putUntilDone(_ key: String, _ value: String) async throws {
        try await eventually("put \(key) is acknowledged") {
            try await self.run("put", key, value, "--timeout", "3s").code == 0
        }
    }
}
