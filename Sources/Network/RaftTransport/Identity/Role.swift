// The members of `Principal` and of its roles are visible wherever this module is.
@_exported public import struct Raft.Principal

/// The role of a certificate's holder in a cluster.
package typealias Role = Principal.Role
package typealias CertificateRole = Principal.CertificateRole

extension CertificateRole {
    /// A distinct bit for each role, for the set of allowed roles that every call is checked against.
    var bit: UInt8 {
        switch self {
        case .peer: 1
        case .client: 2
        case .clientRead: 4
        case .admin: 8
        case .metrics: 16
        case .observer: 32
        case .backup: 64
        }
    }
}

extension Set<Role> {
    func adding(_ others: Set<CertificateRole>) -> Set<CertificateRole> { others.union(map(CertificateRole.init)) }
}
