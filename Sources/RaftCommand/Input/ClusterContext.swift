internal import FoundationEssentials
internal import Glibc

/// A context file: the addresses of a cluster's nodes, and the certificates for its clients.
struct ClusterContext: Codable, Hashable {
    /// The paths of a certificate and its key, both PEM files.
    struct Credentials: Codable, Hashable {
        var certificate: String
        var key: String
    }

    var cluster: String
    /// The nodes' addresses, each `host:port`.
    var endpoints: [String]
    /// The authority that signed the nodes' certificates.
    var ca: String
    /// The certificate for commands that read and write keys.
    var client: Credentials?
    /// The certificate for administration, such as status and member.
    var admin: Credentials?
    /// The rules for certificates without a `raft://` URI: those of the nodes, and the two above.
    var identities: String?

    /// A complete context file, as an example in help and errors.
    static let example = """
        {"cluster": "prod", "endpoints": ["a.example:7001", "b.example:7001"], "ca": "ca.pem",
         "client": {"certificate": "client.pem", "key": "client-key.pem"},
         "admin": {"certificate": "admin.pem", "key": "admin-key.pem"}}
        """

    /// Reads a context file, or the `context.json` of a directory. Relative paths in it are resolved against the file's
    /// directory.
    static func load(_ path: String) throws(Failure) -> ClusterContext {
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
                "no context file at \(path); start a cluster here with `raft dev`, or name one with --context or RAFT_CONTEXT. For any other cluster, install its operator.bundle as \(Installation.context), or write one: \(example.split(separator: "\n").joined())"
            )
        }
        var context: ClusterContext
        do {
            context = try JSONDecoder().decode(ClusterContext.self, from: bytes)
        } catch {
            throw Failure(.usage, "\(path) is not a context file: \(reason(error))")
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

    private static func reason(_ error: any Error) -> String {
        guard let error = error as? DecodingError else { return "\(error)" }
        return switch error {
        case .keyNotFound(let key, _): "\"\(key.stringValue)\" is missing"
        case .typeMismatch(_, let context), .valueNotFound(_, let context):
            "\"\(context.codingPath.map(\.stringValue).joined(separator: "."))\" has the wrong type"
        default: "it is not JSON; check its commas, quotes and brackets"
        }
    }

    /// Writes the file atomically.
    func write(_ path: String) throws(Failure) {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        do {
            try encoder.encode(self).write(to: URL(fileURLWithPath: path), options: .atomic)
        } catch {
            throw Failure(.refused, "cannot write \(path): \(Failure.reason(error))")
        }
    }
}
