internal import Foundation
internal import Glibc
internal import NIOPosix
package import Raft
package import RaftClient
internal import RaftTransport
internal import Synchronization

/// A cluster of `raft serve` processes on this machine.
///
/// It has its own certificate authority, and one directory for all files, which is removed at the end. The processes
/// end when this process ends, even if it crashes.
package final class ServerCluster: Sendable {
    package static let name = "benchmark"

    package struct Node: Sendable {
        package let id: NodeID
        package let port: UInt16
        /// The address at which others reach the node: its own port, or that of a proxy.
        package let address: String
        package let data: String
        package let log: String
        fileprivate let arguments: [String]
        fileprivate let process: Process
        /// The standard input of the node, which stops when this pipe is closed.
        fileprivate let lifeline: Pipe
        package var pid: Int32 { process.processIdentifier }
        package var isRunning: Bool { process.isRunning }
    }

    package let directory: String
    /// The path of the `raft` program.
    package let raft: String
    private let keeps: Bool
    private let authority: CertificateAuthority
    private let settings: [String]
    private let nodes = Mutex<[NodeID: Node]>([:])
    /// Free ports that no node has taken yet.
    private let ports: Mutex<[UInt16]>

    /// - Parameters:
    ///   - raft: The path of the `raft` program.
    ///   - parent: The parent of the cluster's directory; nil for the temporary directory.
    ///   - keeps: Whether to keep the directory at the end.
    ///   - settings: Options for every node.
    package init(raft: String, in parent: String?, keeps: Bool, settings: [String] = []) throws {
        let path = URL(fileURLWithPath: raft).standardizedFileURL.path
        guard FileManager.default.isExecutableFile(atPath: path) else {
            throw BenchmarkError(
                "no program at \(path); build it with `swift build -c release --static-swift-stdlib --product raft`, or pass its path with --raft"
            )
        }
        self.raft = path
        self.keeps = keeps
        self.settings = settings
        let parent = parent ?? FileManager.default.temporaryDirectory.path
        directory = URL(fileURLWithPath: parent).standardizedFileURL.path + "/raft-benchmark-\(UUID().uuidString)"
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        authority = try CertificateAuthority(name: "raft benchmark")
        ports = Mutex(try Loopback.freePorts(40))
        try authority.write(certificate: directory + "/ca.pem", key: directory + "/ca-key.pem")
        for role in [Role.client, .admin] { try issue(role, "benchmark", role.rawValue) }
        try issue(.peer, "999", "floor")
    }

    private func issue(_ role: Role, _ holder: String, _ file: String) throws {
        let issued = try authority.issue(
            try Principal(cluster: Self.name, role: role, name: holder),
            hosts: role == .peer ? ["127.0.0.1", "localhost"] : [])
        try issued.write(certificate: certificate(file), key: key(file))
    }

    private func certificate(_ name: String) -> String { "\(directory)/\(name).pem" }
    private func key(_ name: String) -> String { "\(directory)/\(name)-key.pem" }

    /// Measures the baselines of this machine, with a certificate like those of the nodes.
    package func floors(streamBytes: Int = 512 << 20) throws -> Floors {
        try Floors.measure(
            in: directory, certificate: certificate("floor"), key: key("floor"), authority: certificate("ca"),
            streamBytes: streamBytes)
    }

    /// The certificate of a member that is never started. It is valid for servers and clients on this machine.
    package var credentials: EtcdCluster.Credentials {
        .init(certificate: certificate("floor"), key: key("floor"), authority: certificate("ca"))
    }

    /// Sets up etcd's load generator, the program at `tool`, as a client of the running nodes.
    package func generator(_ tool: String) -> EtcdLoadGenerator {
        EtcdLoadGenerator(
            tool: tool, endpoints: running.map { "https://127.0.0.1:\($0.port)" },
            credentials: .init(certificate: certificate("client"), key: key("client"), authority: certificate("ca")))
    }

    /// Returns the environment variables with which the `raft` program finds the cluster.
    package func environment() throws -> [String: String] {
        let path = directory + "/context.json"
        let context = Context(
            cluster: Self.name, endpoints: running.map { "127.0.0.1:\($0.port)" }, ca: "ca.pem",
            client: .init(certificate: "client.pem", key: "client-key.pem"),
            admin: .init(certificate: "admin.pem", key: "admin-key.pem"))
        try JSONEncoder().encode(context).write(to: URL(fileURLWithPath: path))
        return ["RAFT_CONTEXT": path]
    }

    private struct Context: Encodable {
        struct Pair: Encodable {
            var certificate: String
            var key: String
        }
        var cluster: String
        var endpoints: [String]
        var ca: String
        var client: Pair
        var admin: Pair
    }

    /// The resources that all running nodes have used so far.
    package func usage() throws -> Program.Usage { try Program.usage(ofAll: running.map(\.pid)) }

    // MARK: Nodes

    package enum Start: Sendable {
        /// Starts as one of the initial members of a cluster. The ports are those of all members.
        case bootstrap([NodeID: UInt16])
        case join
    }

    /// Returns a free port for a new node.
    package func takePort() throws -> UInt16 {
        let port = ports.withLock { $0.popLast() }
        guard let port else { throw BenchmarkError("no free port is left") }
        return port
    }

    /// Starts a node, and waits until it listens.
    ///
    /// - Parameters:
    ///   - advertised: The port at which others reach the node; nil for its own.
    ///   - flags: Further options for this node only.
    @discardableResult
    package func start(
        _ id: NodeID, _ start: Start, port: UInt16? = nil, advertised: UInt16? = nil, flags: [String] = []
    ) async throws -> Node {
        let port = try port ?? takePort()
        let name = "node-\(id)"
        try issue(.peer, "\(id)", name)
        let address = "127.0.0.1:\(advertised ?? port)"
        let (data, log) = ("\(directory)/\(name)", "\(directory)/\(name).log")
        var arguments = [
            "serve", "--id", "\(id)", "--cluster", Self.name, "--listen", "127.0.0.1:\(port)", "--data", data, "--cert",
            certificate(name), "--key", key(name), "--ca", certificate("ca"), "--stop-on-eof",
        ]
        switch start {
        case .bootstrap(let members):
            let list = members.sorted { $0.key < $1.key }.map { "\($0.key)=127.0.0.1:\($0.value)" }
            arguments += ["--bootstrap", "--members", list.joined(separator: ",")]
        case .join: arguments += ["--join", "--advertise", address]
        }
        return try await launch(
            id, port: port, address: address, data: data, log: log, arguments: arguments + settings + flags)
    }

    @discardableResult
    private func launch(
        _ id: NodeID, port: UInt16, address: String, data: String, log: String, arguments: [String]
    ) async throws -> Node {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: raft)
        process.arguments = arguments
        process.environment = ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("RAFT_") }
        let lifeline = Pipe()
        process.standardInput = lifeline
        _ = FileManager.default.createFile(atPath: log, contents: nil)
        let errors = try FileHandle(forWritingTo: URL(fileURLWithPath: log))
        process.standardOutput = errors
        process.standardError = errors
        // One at a time: a child could otherwise inherit the socket by which Foundation notices the end of another.
        try nodes.withLock { _ in try process.run() }
        try? errors.close()
        let node = Node(
            id: id, port: port, address: address, data: data, log: log, arguments: arguments, process: process,
            lifeline: lifeline)
        nodes.withLock { $0[id] = node }
        try await eventually("node \(id) listens", within: .seconds(20)) {
            guard process.isRunning else { throw BenchmarkError("node \(id) ended: \(self.lastLine(of: node))") }
            return try String(contentsOfFile: log, encoding: .utf8).contains(" listens on ")
        }
        return node
    }

    /// Starts the initial members of a cluster, each on its own port.
    ///
    /// - Parameter flags: Returns further options for one node.
    package func bootstrap(_ ids: [NodeID], flags: (NodeID) -> [String] = { _ in [] }) async throws {
        let ports = try Dictionary(uniqueKeysWithValues: ids.map { ($0, try takePort()) })
        for id in ids { try await start(id, .bootstrap(ports), port: ports[id], flags: flags(id)) }
    }

    private func lastLine(of node: Node) -> String {
        let text = (try? String(contentsOfFile: node.log, encoding: .utf8)) ?? ""
        return text.split(separator: "\n").last.map(String.init) ?? "it logged nothing"
    }

    package func node(_ id: NodeID) -> Node? { nodes.withLock { $0[id] } }

    package var running: [Node] {
        nodes.withLock { $0.values.filter(\.isRunning).sorted { $0.id < $1.id } }
    }

    /// Stops a node cleanly, or kills it after 20 seconds, and removes its data unless everything is kept.
    package func stop(_ id: NodeID) async throws {
        guard let node = nodes.withLock({ $0.removeValue(forKey: id) }) else { return }
        node.process.terminate()
        let deadline = ContinuousClock.now + .seconds(20)
        while node.isRunning, ContinuousClock.now < deadline { try await Task.sleep(for: .milliseconds(10)) }
        if node.isRunning { Glibc.kill(node.pid, SIGKILL) }
        if !keeps { try? FileManager.default.removeItem(atPath: node.data) }
    }

    /// Kills a node, and waits until it has ended. Its data is kept.
    package func kill(_ id: NodeID) async throws {
        guard let node = node(id) else { throw BenchmarkError("there is no node \(id)") }
        Glibc.kill(node.pid, SIGKILL)
        while node.isRunning { try await Task.sleep(for: .milliseconds(1)) }
    }

    /// Starts a killed node again, with the same port and data.
    package func restart(_ id: NodeID) async throws {
        guard let node = node(id) else { throw BenchmarkError("there is no node \(id)") }
        // `launch` starts a new log file, because it waits for a line in it.
        try await launch(
            id, port: node.port, address: node.address, data: node.data, log: node.log, arguments: node.arguments)
    }

    /// Kills every node, and removes the directory unless it is kept.
    package func close() async {
        let left = nodes.withLock { nodes in
            defer { nodes = [:] }
            return Array(nodes.values)
        }
        for node in left { Glibc.kill(node.pid, SIGKILL) }
        for node in left {
            while node.isRunning { try? await Task.sleep(for: .milliseconds(5)) }
        }
        if keeps {
            Output.note("all files are kept in \(directory)")
        } else {
            try? FileManager.default.removeItem(atPath: directory)
        }
    }

    // MARK: Clients

    /// Creates a client with the role `client` that begins with these endpoints.
    ///
    /// - Parameters:
    ///   - maximumPause: The maximum pause before the client tries again; nil for the default.
    ///   - timeout: The time for each call; nil for the default.
    package func client(
        _ endpoints: [String], usesSessions: Bool = false, maximumPause: Duration? = nil, timeout: Duration? = nil
    ) throws -> KeyValueClient {
        var options = RaftClientOptions()
        options.usesSessions = usesSessions
        if let timeout { options.timeout = timeout }
        if let maximumPause {
            options.maximumPause = maximumPause
            options.minimumPause = min(options.minimumPause, maximumPause)
        }
        return try client(endpoints, .client, options)
    }

    /// Creates a client with its own name and certificate.
    ///
    /// - Parameter timeout: The time for each call; nil for the default.
    package func client(_ endpoints: [String], named name: String, timeout: Duration? = nil) throws -> KeyValueClient {
        _ = try certify(client: name)
        var options = RaftClientOptions()
        options.usesSessions = false
        if let timeout { options.timeout = timeout }
        return try client(endpoints, certified: name, options)
    }

    /// Returns the paths of a client's certificate and key, which are created at the first call.
    package func certify(client name: String) throws -> (certificate: String, key: String) {
        if !FileManager.default.fileExists(atPath: key(name)) { try issue(.client, name, name) }
        return (certificate(name), key(name))
    }

    package func admin(_ endpoints: [String]) throws -> KeyValueClient { try client(endpoints, .admin, .init()) }

    private func client(
        _ endpoints: [String], _ role: Role, _ options: RaftClientOptions
    ) throws -> KeyValueClient { try client(endpoints, certified: role.rawValue, options) }

    private func client(
        _ endpoints: [String], certified file: String, _ options: RaftClientOptions
    ) throws -> KeyValueClient {
        let tls = try TLSContext(certificate: certificate(file), key: key(file), ca: certificate("ca"))
        return KeyValueClient(
            endpoints: endpoints, tls: tls, group: MultiThreadedEventLoopGroup.singleton, options: options)
    }

    /// Waits until a running node leads and has committed an entry in its term, and returns its id.
    @discardableResult
    package func waitForLeader(_ admin: KeyValueClient) async throws -> NodeID {
        var leader: NodeID?
        try await eventually("a node leads", within: .seconds(30)) {
            for node in self.running {
                guard let status = try? await admin.status(of: "127.0.0.1:\(node.port)", timeout: .seconds(1)) else {
                    continue
                }
                if status.role == "leader", status.commit == status.last.index { leader = node.id }
            }
            return leader != nil
        }
        guard let leader else { throw BenchmarkError("no node leads") }
        return leader
    }
}

/// Waits until a condition is true.
///
/// - Parameter what: The condition in words, for the error message.
/// - Throws: ``BenchmarkError`` if the condition is not true in time, or any error of `isSo`.
package func eventually(
    _ what: String, within limit: Duration, every pause: Duration = .milliseconds(10), _ isSo: () async throws -> Bool
) async throws {
    let deadline = ContinuousClock.now + limit
    while try await !isSo() {
        guard ContinuousClock.now < deadline else {
            throw BenchmarkError("timed out after \(limit) waiting until \(what)")
        }
        try await Task.sleep(for: pause)
    }
}
