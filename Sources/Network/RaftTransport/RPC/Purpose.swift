/// The purpose of a connection. It is negotiated in the TLS handshake (ALPN) and selects the methods that can be
/// called. The raw value is the protocol's name and major version.
package enum Purpose: String, Hashable, Sendable {
    case peer = "raft/1"
    /// Also between peers: for bulk data that must not delay other messages.
    case snapshot = "raft-snapshot/1"
    case client = "raft-client/1"
    case admin = "raft-admin/1"
    /// For programs that collect metrics. Serves one page and no calls.
    case metrics = "http/1.1"

    /// The purposes whose connections carry calls.
    package static let ofCalls: [Purpose] = [.peer, .snapshot, .client, .admin]
}
