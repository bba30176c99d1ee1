internal import ArgumentParser
internal import Raft
internal import RaftTransport

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// Sets up and launches a cluster on this machine, for `raft dev`, `raft-chaos` and the integration tests.
package struct DevLayout {
    package static let cluster = "dev"

    /// The absolute path of the directory.
    package let directory: String
    /// The addresses of node 1, 2, …, each `host:port`.
    package let addresses: [String]
    package let name: String
    /// The names in the certificates of the client and the administrator.
    package let users: (client: String, admin: String)
    /// The path of a certificate in the directory, without `.pem`, for `ca`, `client`, `admin` or `node-ID`.
    package let stem: @Sendable (String) -> String

    package init(
        directory: String, addresses: [String], name: String = cluster,
        users: (client: String, admin: String) = ("dev", "dev"),
        stem: @escaping @Sendable (String) -> String = { "certificates/\($0)" }
    ) {
        (self.directory, self.addresses, self.name, self.users, self.stem) = (directory, addresses, name, users, stem)
    }

    package var contextFile: String { directory + "/context.json" }
    package func data(_ id: Int) -> String { "\(directory)/node-\(id)" }
    package func log(_ id: Int) -> String { "\(directory)/node-\(id).log" }
    private func certificate(_ name: String) -> String { "\(directory)/\(stem(name)).pem" }
    private func key(_ name: String) -> String { "\(directory)/\(stem(name))-key.pem" }

    /// A line for a shell that gets a page from the first node, as the client.
    package func curlCommand(_ path: String) -> String {
        func word(_ file: String) -> String { ShellWord.quoted(Self.shown(file)) }
        let files =
            "--cacert \(word(certificate("ca"))) --cert \(word(certificate("client"))) --key \(word(key("client")))"
        return "curl \(files) https://\(addresses[0])\(path)"
    }

    /// The nodes, as `dev` prints them.
    ///
    /// - Parameter roles: those of node 1, 2, …; nil for no such column.
    package func table(processes: [Int: Int32], roles: [String]? = nil) -> Table {
        var table = Table(["NODE", "ADDRESS", "PROCESS"] + (roles == nil ? ["LOG"] : ["ROLE", "LOG"]))
        for (id, address) in zip(1..., addresses) {
            var cells: [Table.Cell] = [.init("\(id)"), .init(address), .init(processes[id].map(String.init) ?? "-")]
            if let role = roles?[id - 1] { cells.append(.init(role, role == "leader" ? .green : .plain)) }
            cells.append(.init(Self.shown(log(id))))
            table.add(cells)
        }
        return table
    }

    /// The arguments of `raft` that give a node its identity, address and data.
    package func serveArguments(_ id: Int, data: String) -> [String] {
        [
            "serve", "--id", "\(id)", "--listen", addresses[id - 1], "--data", data, "--cluster", name,
            "--cert", certificate("node-\(id)"), "--key", key("node-\(id)"), "--ca", certificate("ca"),
        ]
    }

    /// Starts a node that ends with this process.
    ///
    /// - Parameter command: the path of `raft`, after any program that runs it.
    package func launch(
        _ id: Int, _ command: [String], options: [String] = [], variables: [String: String] = [:]
    ) throws(Failure) -> ChildProcess {
        let members = addresses.enumerated().map { "\($0.offset + 1)=\($0.element)" }.joined(separator: ",")
        let arguments = serveArguments(id, data: data(id)) + ["--members", members, "--bootstrap", "--stop-on-eof"]
        // Hide variables that have no flag here: they would be meant for another node.
        return try .spawn(
            command[0], Array(command.dropFirst()) + arguments + options, log: log(id),
            hiding: ["RAFT_ADVERTISE", "RAFT_JOIN"], adding: variables)
    }

    /// The path, relative to the working directory if it is inside it.
    package static func shown(_ path: String) -> String {
        let here = FileManager.default.currentDirectoryPath + "/"
        return path.hasPrefix(here) ? String(path.dropFirst(here.count)) : path
    }

    package static func validate(nodes: Int?, basePort: Int?) throws {
        if let nodes, !(1...9).contains(nodes) { throw ValidationError("--nodes \(nodes): must be 1 to 9") }
        if let basePort, !(0...65535).contains(basePort) {
            throw ValidationError("--base-port \(basePort): must be 0 to 65535")
        }
    }

    /// Opens the directory of an earlier run, or creates one with certificates for a new cluster.
    ///
    /// - Parameters:
    ///   - count: the number of nodes; nil means that of the earlier run, or 3.
    ///   - basePort: the first port; 0 means free ports, and nil those of the earlier run, or from 7001 on.
    /// - Throws: if the directory contains a different cluster or other files. Nothing is created then.
    package static func open(_ path: String, count: Int?, basePort: Int?) throws(Failure) -> DevLayout {
        let directory = URL(fileURLWithPath: path).standardizedFileURL.path
        let contextFile = directory + "/context.json"
        if FileManager.default.fileExists(atPath: contextFile) {
            return try existing(directory, contextFile, count: count, basePort: basePort)
        }
        let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
        guard names.allSatisfy({ $0 == "certificates" || $0 == "lock" }) else {
            throw Failure(
                .refused,
                "\(directory) is not empty and has no context.json; set --data to a new directory, or to that of an earlier `raft dev`"
            )
        }
        let ports = try choosePorts(count ?? 3, basePort ?? 7001)
        let layout = DevLayout(directory: directory, addresses: ports.map { "127.0.0.1:\($0)" })
        try layout.checkPorts()
        try layout.make()
        return layout
    }

    /// Creates a directory with certificates for a new cluster of nodes at these addresses.
    ///
    /// - Parameter path: a directory that does not exist or is empty.
    package static func make(_ path: String, addresses: [String]) throws(Failure) -> DevLayout {
        let layout = DevLayout(
            directory: URL(fileURLWithPath: path).standardizedFileURL.path, addresses: addresses)
        try layout.make()
        return layout
    }

    private static func existing(
        _ directory: String, _ contextFile: String, count: Int?, basePort: Int?
    ) throws(Failure) -> DevLayout {
        let context = try ClusterContext.load(contextFile)
        let layout = DevLayout(directory: directory, addresses: context.endpoints)
        if let count, count != context.endpoints.count {
            throw Failure(
                .refused,
                "\(directory) holds a cluster of \(context.endpoints.count) nodes, not \(count); omit --nodes, or set --data to a new directory"
            )
        }
        if let basePort, basePort != 0, context.endpoints.first != "127.0.0.1:\(basePort)" {
            throw Failure(
                .refused,
                "\(directory) holds a cluster whose first node is at \(context.endpoints[0]), not at port \(basePort); omit --base-port, or set --data to a new directory"
            )
        }
        return layout
    }

    private static func choosePorts(_ count: Int, _ basePort: Int) throws(Failure) -> [UInt16] {
        if basePort == 0 { return try Ports.free(count) }
        guard basePort + count - 1 <= Int(UInt16.max) else {
            throw Failure(
                .usage, "--base-port \(basePort): too high for \(count) ports; the last one would be above 65535")
        }
        return (0..<count).map { UInt16(basePort + $0) }
    }

    /// Records a program's state machine or its kinds of actors, and refuses the directory of a program that has none of them.
    /// The key-value server has no kinds.
    package func reserve(forKinds kinds: [String]) throws(Failure) {
        let path = directory + "/actors"
        let earlier = ((try? String(contentsOfFile: path, encoding: .utf8)) ?? "").split(separator: "\n").map(
            String.init)
        let isOwn = earlier == kinds || earlier.contains(where: kinds.contains)
        guard isOwn || !FileManager.default.fileExists(atPath: data(1)) else {
            let owner =
                earlier.isEmpty ? "`raft dev`" : "another program (\(earlier.joined(separator: ", ")))"
            throw Failure(
                .refused, "\(directory) has the data of \(owner); run this program in another folder, or set --data")
        }
        guard earlier != kinds else { return }
        do { try kinds.joined(separator: "\n").write(toFile: path, atomically: true, encoding: .utf8) } catch {
            throw Failure(.refused, "cannot write \(path): \(Failure.reason(error))")
        }
    }

    /// Checks that no other process listens on the nodes' ports.
    ///
    /// - Throws: an error that names the first port in use.
    package func checkPorts() throws(Failure) {
        for address in addresses {
            let port = address.split(separator: ":").last.flatMap { UInt16($0) } ?? 0
            guard Ports.isFree(port) else {
                throw Failure(
                    .refused,
                    "\(address) is in use, perhaps by an earlier cluster; stop it, or choose other ports with --base-port and a new --data"
                )
            }
        }
    }

    /// Creates the certificates, and the context file last: a directory without a context file is incomplete, and is
    /// created again.
    private func make() throws(Failure) {
        let folder = directory + "/certificates"
        do {
            try? FileManager.default.removeItem(atPath: folder)
            try FileManager.default.createDirectory(
                atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        } catch {
            throw Failure(.refused, "cannot create \(folder): \(Failure.reason(error))")
        }
        try certify(authority: "raft dev")
    }

    /// Writes the certificates and then the context file, into folders that exist.
    package func certify(authority: String) throws(Failure) {
        do throws(RaftError) {
            let authority = try CertificateAuthority(name: authority)
            try authority.write(certificate: certificate("ca"), key: key("ca"))
            // Every node's certificate names all hosts, since the nodes run on the same machine.
            let hosts = ["127.0.0.1", "localhost"] + addresses.map { String($0.prefix { $0 != ":" }) }
            var holders = [(name: "client", role: Role.client, holder: users.client), ("admin", .admin, users.admin)]
            for id in 1...addresses.count { holders.append(("node-\(id)", .peer, "\(id)")) }
            for (name, role, holder) in holders {
                let issued = try authority.issue(
                    try Principal(cluster: self.name, role: role, name: holder),
                    hosts: role == .peer ? hosts : [])
                try issued.write(certificate: certificate(name), key: key(name))
            }
        } catch {
            throw Failure(error)
        }
        // Relative paths, so that the directory can be moved.
        func credentials(_ name: String) -> ClusterContext.Credentials {
            .init(certificate: "\(stem(name)).pem", key: "\(stem(name))-key.pem")
        }
        let context = ClusterContext(
            cluster: self.name, endpoints: addresses, ca: "\(stem("ca")).pem", client: credentials("client"),
            admin: credentials("admin"))
        try context.write(contextFile)
    }
}
