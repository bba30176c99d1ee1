/// Names a certificate as a revocation does: by its authority and its serial number.
package struct CertificateID: Hashable, Sendable {
    /// The hash of the authority's key.
    package let authority: String
    package let serial: String

    package init(authority: String, serial: String) {
        self.authority = authority
        self.serial = serial
    }

    package init?(text: String) {
        let words = text.split(separator: " ")
        guard words.count == 2 else { return nil }
        self.init(authority: String(words[0]), serial: String(words[1]))
    }

    package var text: String { "\(authority) \(serial)" }

    /// - Parameter chain: a verified chain, from the leaf upwards. Nobody can revoke its last certificate.
    static func all(in chain: [X509Certificate]) -> [CertificateID] {
        zip(chain, chain.dropFirst()).map { CertificateID(authority: $1.keyHash, serial: $0.serial) }
    }
}
