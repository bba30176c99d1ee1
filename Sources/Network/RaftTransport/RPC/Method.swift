/// A method of a service, and the roles that may call it.
package struct Method: Hashable, Sendable {
    /// The method's number on the wire, unique within its purpose.
    package let id: UInt16
    /// The purpose of the connections on which it can be called.
    package let purpose: Purpose
    private let details: Details

    /// The full name, such as `raft.client.v1.KeyValue/Put`.
    package var name: String { details.name }
    /// The roles that may call the method; never empty.
    package var roles: Set<Role> { details.roles }

    /// Rarely used properties, behind one reference: a method is copied several times per call.
    private final class Details: Hashable, Sendable {
        let name: String
        let roles: Set<Role>

        init(name: String, roles: Set<Role>) {
            self.name = name
            self.roles = roles
        }

        static func == (a: Details, b: Details) -> Bool { a === b || (a.name, a.roles) == (b.name, b.roles) }
        func hash(into hasher: inout Hasher) { hasher.combine(name) }
    }

    /// One bit for each role that may call the method.
    private let roleBits: UInt8

    package func admits(_ principal: Principal) -> Bool { roleBits & principal.certificateRole.bit != 0 }

    /// All roles that may call the method, including those that ``roles`` cannot name.
    package var callers: Set<CertificateRole> { Set(CertificateRole.allCases.filter { roleBits & $0.bit != 0 }) }

    /// The message for a caller that is not admitted.
    package func refusal(of principal: Principal) -> String {
        "\(name) is for \(callers.map(\.rawValue).sorted().joined(separator: ", ")), not for \(principal)"
    }

    package init(id: UInt16, name: String, purpose: Purpose, roles: Set<Role>) {
        self.init(id: id, name: name, purpose: purpose, roles: roles, also: [])
    }

    package init(id: UInt16, name: String, purpose: Purpose, roles: Set<Role>, also: Set<CertificateRole>) {
        precondition(!roles.isEmpty, "method \(name) names no role that may call it")
        self.id = id
        self.purpose = purpose
        details = Details(name: name, roles: roles)
        roleBits = roles.adding(also).reduce(0) { $0 | $1.bit }
    }
}
