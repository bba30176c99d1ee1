package import Raft

/// The contents of a certificate, for display.
package struct CertificateInfo: Sendable {
    package let subject: String
    package let issuer: String
    package let uris: [String]
    package let dns: [String]
    package let ips: [String]
    /// Seconds since 1970-01-01 UTC.
    package let notBefore: Int64
    /// Seconds since 1970-01-01 UTC.
    package let notAfter: Int64
    /// SHA-256 of the certificate, in hex.
    package let fingerprint: String
    /// The serial number, in hex.
    package let serial: String
    package let isCA: Bool
    /// The type of the key, such as `EC P-256`.
    package let keyType: String
    /// SHA-256 of the public key, in hex.
    package let keyHash: String

    init(_ certificate: X509Certificate) {
        let names = certificate.alternativeNames
        subject = certificate.subject
        issuer = certificate.issuer
        uris = names.uris
        dns = names.dns
        ips = names.ips
        notBefore = certificate.notBefore
        notAfter = certificate.notAfter
        fingerprint = certificate.fingerprint
        serial = certificate.serial
        isCA = certificate.isCA
        keyType = certificate.keyType
        keyHash = certificate.keyHash
    }

    /// Reads the first certificate of a PEM file.
    ///
    /// - Throws: `RaftError.Code.transport` when the file cannot be read or holds none.
    package static func inspect(_ file: String) throws(RaftError) -> CertificateInfo { try inspectAll(file)[0] }

    /// Reads all certificates of a PEM file; at least one.
    package static func inspectAll(_ file: String) throws(RaftError) -> [CertificateInfo] {
        let bytes = try SecureFile.read(file, .certificate)
        return try X509Certificate.all(in: bytes, path: file, .certificate).map(CertificateInfo.init)
    }
}
