internal import NIOCore

/// The connection on which a ``Principal`` has called, for the audit log.
///
/// All origins are equal, because they are no part of an identity.
package struct CallerOrigin: Hashable, Sendable {
    /// One reference, because every call copies its principal.
    private final class Details: Sendable {
        let certificate: X509Certificate
        let address: SocketAddress?
        let member: String?

        init(_ certificate: X509Certificate, _ address: SocketAddress?, member: String?) {
            (self.certificate, self.address, self.member) = (certificate, address, member)
        }
    }
    private var details: Details?

    init() {}
    init(_ certificate: X509Certificate, at address: SocketAddress?) {
        details = Details(certificate, address, member: nil)
    }

    /// The origin of a call that a member has forwarded.
    init(via member: Principal) {
        details = member.origin.details.map { Details($0.certificate, $0.address, member: member.uri) }
    }

    /// The other side's IP address and port.
    package var address: String? {
        guard let host = details?.address?.ipAddress, let port = details?.address?.port else { return nil }
        return host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }

    /// The fields of an audit record; none without a connection.
    package var fields: [(String, String)] {
        guard let details else { return [] }
        let (certificate, names) = (details.certificate, details.certificate.alternativeNames)
        let all = [certificate.subject] + names.uris.prefix(4) + names.dns.prefix(4)
        return [
            ("via", details.member), ("address", address),
            ("certificate", all.filter { !$0.isEmpty }.map { $0.prefix(500) }.joined(separator: "; ")),
            ("serial", certificate.serial), ("issuer", certificate.issuer),
        ].compactMap { name, value in value.map { (name, $0) } }
    }

    package static func == (a: CallerOrigin, b: CallerOrigin) -> Bool { true }
    package func hash(into hasher: inout Hasher) {}
}
