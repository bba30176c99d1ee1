/// The identity of the holder of a certificate, from the certificate's only identity URI.
public struct Principal: Hashable, Sendable, CustomStringConvertible {
    /// The cluster's name.
    public var cluster: String { details.cluster }
    /// The roles `observer` and `backup` appear as ``Role/metrics``; ``uri`` tells them apart.
    public var role: Role { certificateRole.role }
    package let certificateRole: CertificateRole
    /// For a peer, the node's id in decimal; otherwise any name.
    public var name: String { details.name }
    /// What the transport knows about the connection of a caller.
    package var connection: (any Sendable)? {
        get { details.connection }
        set { details = Details(cluster: cluster, name: name, uri: uri, connection: newValue) }
    }
    private var details: Details

    /// One reference, because every call copies its principal several times.
    private final class Details: Hashable, Sendable {
        let cluster, name: String
        /// Kept, because a service of actors gets it with every call.
        let uri: String
        /// No part of the identity.
        let connection: (any Sendable)?

        init(cluster: String, name: String, uri: String, connection: (any Sendable)?) {
            self.cluster = cluster
            self.name = name
            self.uri = uri
            self.connection = connection
        }

        static func == (a: Details, b: Details) -> Bool { a === b || (a.name == b.name && a.cluster == b.cluster) }
        func hash(into hasher: inout Hasher) { hasher.combine(name) }
    }

    /// The maximum length of cluster and name in bytes.
    package static let maximumNameBytes = 63

    /// Parses `raft://<cluster>/<role>/<name>`, strictly: no case folding, no percent-decoding, nothing before or
    /// after. Cluster and name are 1 to 63 of `A-Z a-z 0-9 . _ -`; a peer's name is its id: decimal, above zero,
    /// without leading zeros.
    ///
    /// Two different texts never mean the same principal, so comparing principals compares exactly what was signed.
    public init(uri: String) throws(RaftError) {
        func refuse(_ reason: String) -> RaftError {
            let shown = String(
                uri.unicodeScalars.prefix(200).map { $0.isASCII && $0.value >= 32 ? Character($0) : "?" })
            return RaftError(
                .transport,
                "identity \"\(shown)\" \(reason); it must be raft://<cluster>/<role>/<name>, such as raft://prod/peer/1"
            )
        }
        let bytes = Array(uri.utf8)
        let scheme = Array("raft://".utf8)
        guard bytes.starts(with: scheme) else { throw refuse("does not begin with raft://") }
        let parts = bytes.dropFirst(scheme.count).split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        guard parts.count == 3 else { throw refuse("has \(parts.count) parts, not cluster, role and name") }
        guard Self.isName(parts[0]) else { throw refuse("has a cluster that is not 1 to 63 of A-Z a-z 0-9 . _ -") }
        guard let role = CertificateRole(rawValue: String(decoding: parts[1], as: UTF8.self)) else {
            throw refuse(
                "has a role that is none of \(CertificateRole.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        guard Self.isName(parts[2]) else { throw refuse("has a name that is not 1 to 63 of A-Z a-z 0-9 . _ -") }
        let name = String(decoding: parts[2], as: UTF8.self)
        if role == .peer {
            guard let id = UInt64(name), id > 0, String(id) == name else {
                throw refuse("has a peer name that is not a node id: decimal, above zero, no leading zeros")
            }
        }
        let cluster = String(decoding: parts[0], as: UTF8.self)
        details = Details(cluster: cluster, name: name, uri: uri, connection: nil)
        certificateRole = role
    }

    /// - Throws: `RaftError.Code.transport` for names that are not allowed in the URI.
    public init(cluster: String, role: Role, name: String) throws(RaftError) {
        try self.init(cluster: cluster, certificateRole: CertificateRole(role), name: name)
    }

    package init(cluster: String, certificateRole: CertificateRole, name: String) throws(RaftError) {
        try self.init(uri: "raft://\(cluster)/\(certificateRole.rawValue)/\(name)")
    }

    /// The identity of a node.
    public init(cluster: String, node: NodeID) throws(RaftError) {
        try self.init(cluster: cluster, role: .peer, name: "\(node)")
    }

    private static func isName(_ bytes: ArraySlice<UInt8>) -> Bool {
        (1...maximumNameBytes).contains(bytes.count)
            && bytes.allSatisfy { byte in
                switch byte {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                    UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "."), UInt8(ascii: "_"), UInt8(ascii: "-"):
                    true
                default: false
                }
            }
    }

    /// The id of a peer; nil for other roles.
    public var node: NodeID? { role == .peer ? UInt64(name).map { NodeID($0) } : nil }
    /// The identity as text, such as `raft://prod/client/ann`.
    public var uri: String { details.uri }
    public var description: String { uri }
}
