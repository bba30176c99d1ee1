public import Raft

/// A certificate with its key, in memory.
public struct IssuedCertificate: Sendable {
    /// The certificate in PEM format, followed by the intermediates above it.
    public let certificate: String
    /// The private key in PEM format. Must never be logged.
    public let key: String

    /// As in ``CertificateInfo/serial``.
    package func serial() throws(RaftError) -> String {
        CertificateInfo(try X509Certificate.all(in: Array(certificate.utf8), path: "issued", .certificate)[0]).serial
    }

    /// Writes certificate and key to new files. Neither file may exist yet; the key's mode is 0600.
    ///
    /// - Throws: `RaftError.Code.transport`; then neither file is left behind.
    public func write(certificate certificateFile: String, key keyFile: String) throws(RaftError) {
        try SecureFile.create(keyFile, key, mode: 0o600)
        do throws(RaftError) {
            try SecureFile.create(certificateFile, certificate, mode: 0o644)
        } catch {
            SecureFile.remove(keyFile)
            throw error
        }
    }
}
