package import Raft
internal import RaftPlatform
package import RaftTransport

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// A context file: the addresses of a cluster's nodes, and the certificates for its clients.
package struct ClusterContext: Codable, Hashable {
    /// The paths of a certificate and its key, both PEM files.
    package struct Credentials: Codable, Hashable {
        package var certificate: String
        package var key: String

        package init(certificate: String, key: String) { (self.certificate, self.key) = (certificate, key) }
    }

    package var cluster: String
    /// The nodes' addresses, each `host:port`.
    package var endpoints: [String]
    /// The authority that signed the nodes' certificates.
    package var ca: String
    /// The certificate for commands that read and write keys.
    package var client: Credentials?
    /// The certificate for administration, such as status and member.
    package var admin: Credentials?
    /// The rules for certificates without a `raft://` URI: those of the nodes, and the two above.
    package var identities: String?

    package init(
        cluster: String, endpoints: [String], ca: String, client: Credentials? = nil, admin: Credentials? = nil,
        identities: String? = nil
    ) {
        (self.cluster, self.endpoints, self.ca) = (cluster, endpoints, ca)
        (self.client, self.admin, self.identities) = (client, admin, identities)
    }

    /// A complete context file, as an example in help and errors.
    package static let example = """
        {"cluster": "prod", "endpoints": ["a.example:7001", "b.example:7001"], "ca": "ca.pem",
         "client": {"certificate": "client.pem", "key": "client-key.pem"},
         "admin": {"certificate": "admin.pem", "key": "admin-key.pem"}}
        """

    package static let installedPath = "/etc/raft/context.json"

    package static func defaultPath(exists: (String) -> Bool = { access($0, F_OK) == 0 }) -> String {
        // A folder of `raft dev` counts even without its file: an experiment must not reach the installed cluster.
        !exists("./raft-dev") && exists(installedPath) ? installedPath : "./raft-dev/context.json"
    }

    /// The given path, else that of `RAFT_CONTEXT`, else the default.
    package static func path(_ given: String?) throws(Failure) -> String {
        if let path = given ?? Console.setting(Console.environment("RAFT_CONTEXT")) { return path }
        // The default may be another cluster.
        try VariableSpelling.check(VariableSpelling.namesInUse, against: ["RAFT_CONTEXT"])
        return defaultPath()
    }

    /// Reads the certificate for `role`, and checks that it is one of this cluster.
    package func tls(_ role: Role, admitsRevoked: Bool = false) throws(Failure) -> (
        files: TLSFiles, context: TLSContext
    ) {
        guard let credentials = role == .admin ? admin : client else {
            throw Failure(
                .usage,
                "the context file names no \(role) certificate; create one with `raft cert issue --role \(role)` and add it as \"\(role)\""
            )
        }
        var files = TLSFiles(certificate: credentials.certificate, key: credentials.key, ca: ca)
        files.identities = identities.map { IdentityFile($0, cluster: cluster) }
        let tls: TLSContext
        do {
            tls = try TLSContext(files, keptLists: Self.revocations(beside: ca), admitsRevoked: admitsRevoked)
        } catch {
            throw Failure(.usage, error.message)
        }
        guard tls.principal.cluster == cluster else {
            throw Failure(
                .usage,
                "\(credentials.certificate) is for cluster \"\(tls.principal.cluster)\", but the context file names \"\(cluster)\"; use a certificate of \"\(cluster)\""
            )
        }
        return (files, tls)
    }

    /// The lists that `raft cert revoke` has written beside the CA file, so that no revoked node is trusted.
    package static func revocations(beside ca: String) throws(RaftError) -> [UInt8] {
        let path = URL(fileURLWithPath: ca).deletingLastPathComponent().appendingPathComponent("crl.pem").path
        var status = stat()
        guard stat(path, &status) == 0, (1...1 << 20).contains(status.st_size), access(path, R_OK) == 0 else {
            return []
        }
        return try OfflineRevocations.pem(ofListFile: path)
    }

    /// Reads a context file, or the `context.json` of a directory. Relative paths in it are resolved against the file's
    /// directory.
    package static func load(_ path: String) throws(Failure) -> ClusterContext {
        var isDirectory = false
        let path =
            FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory) && isDirectory
            ? (path.hasSuffix("/") ? path : path + "/") + "context.json" : path
        guard let bytes = FileManager.default.contents(atPath: path) else {
            if access(path, R_OK) != 0, errno == EACCES {
                throw Failure(.usage, "this user may not read \(path); use sudo, or name another file with --context")
            }
            throw Failure(
                .usage,
                "no context file at \(path); start a cluster here with `raft dev`, or name one with --context or RAFT_CONTEXT. For any other cluster, install its operator.bundle as \(installedPath), or write one: \(example.split(separator: "\n").joined())"
            )
        }
        var context: ClusterContext
        do {
            context = try JSONFile.decode(ClusterContext.self, from: Array(bytes))
        } catch {
            throw Failure(.usage, "\(path) is not a context file: \(error.reason)")
        }
        guard !context.endpoints.isEmpty else { throw Failure(.usage, "\(path) names no endpoints") }
        for endpoint in context.endpoints { try MembersArgument.checkAddress(endpoint, path) }
        let directory = URL(fileURLWithPath: path).deletingLastPathComponent()
        func absolute(_ path: String) -> String {
            URL(fileURLWithPath: path, relativeTo: directory).standardizedFileURL.path
        }
        func absolute(_ credentials: Credentials) -> Credentials {
            Credentials(certificate: absolute(credentials.certificate), key: absolute(credentials.key))
        }
        context.ca = absolute(context.ca)
        context.identities = context.identities.map(absolute)
        context.client = context.client.map(absolute)
        context.admin = context.admin.map(absolute)
        return context
    }

    /// Writes the file atomically.
    package func write(_ path: String) throws(Failure) {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        do {
            try encoder.encode(self).write(to: URL(fileURLWithPath: path), options: .atomic)
        } catch {
            throw Failure(.refused, "cannot write \(path): \(Failure.reason(error))")
        }
    }
}
