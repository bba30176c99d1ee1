internal import NIOCore

/// The connection on which a ``Principal`` has called, for the audit log.
package struct CallerOrigin: Sendable {
    private struct Details {
        let certificate: X509Certificate
        let address: SocketAddress?
        var member: String?
    }
    private var details: Details?

    init() {}
    init(_ certificate: X509Certificate, at address: SocketAddress?) {
        details = Details(certificate: certificate, address: address)
    }

    /// The origin of a call that a member has forwarded.
    init(via member: Principal) {
        details = member.origin.details
        details?.member = member.uri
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
}
