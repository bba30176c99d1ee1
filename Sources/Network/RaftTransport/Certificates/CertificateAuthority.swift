internal import COpenSSL
public import Raft

/// A certificate authority for one or more clusters. Its keys use the curve P-256.
///
/// It serves `raft cert`, `raft dev` and tests. A company's own authority works as well, if its certificates contain
/// the identity URI or match a rule of an ``IdentityFile``.
public final class CertificateAuthority: Sendable {
    let certificate: X509Certificate
    let key: PrivateKey
    /// The intermediates from this authority up to the root, as far as its file has them. A root has none.
    private let chain: [X509Certificate]

    /// Creates a new authority.
    ///
    /// - Parameters:
    ///   - name: its common name, 1 to 64 bytes.
    ///   - validity: how long the certificate is valid, from now on.
    public init(name: String, validity: Duration = .seconds(10 * 365 * 86_400)) throws(RaftError) {
        let key = try PrivateKey()
        let builder = try CertificateBuilder(
            name: name, key: key, notBefore: -CertificateBuilder.leeway, notAfter: validity.clampedSeconds)
        try builder.add(NID_basic_constraints, "critical,CA:TRUE,pathlen:0", issuer: nil)
        try builder.add(NID_key_usage, "critical,keyCertSign,cRLSign", issuer: nil)
        try builder.add(NID_subject_key_identifier, "hash", issuer: nil)
        self.key = key
        certificate = try builder.sign(by: nil, key)
        chain = []
    }

    /// Loads what ``write(certificate:key:)`` wrote.
    ///
    /// - Throws: `RaftError.Code.transport` when a file cannot be used, the key is not the certificate's, or others
    ///   may read it.
    public init(certificate certificateFile: String, key keyFile: String) throws(RaftError) {
        let bytes = try SecureFile.read(certificateFile, .authority)
        let all = try X509Certificate.all(in: bytes, path: certificateFile, .authority)
        certificate = all[0]
        chain = Self.intermediates(from: all[0], among: all)
        key = try PrivateKey(file: keyFile)
        ERR_clear_error()
        guard X509_check_private_key(certificate.pointer, key.pointer) == 1 else {
            ERR_clear_error()
            throw RaftError(
                .transport,
                "key \(keyFile) does not belong to CA certificate \(certificateFile); give the pair that was created together"
            )
        }
        guard certificate.isCA else {
            throw RaftError(.transport, "certificate \(certificateFile) is not an authority and cannot issue others")
        }
    }

    private static func intermediates(from first: X509Certificate, among all: [X509Certificate]) -> [X509Certificate] {
        let upwards = sequence(first: first) { lower in all.first(where: lower.isIssued) }
        // Two authorities may have signed each other.
        return Array(upwards.prefix(all.count).prefix { !$0.isSelfSigned })
    }

    /// The authority's certificate in PEM format. Everyone who should trust the authority needs it.
    package func certificatePEM() throws(RaftError) -> String { try CertificateBuilder.pem(certificate) }

    /// Writes certificate and key to new files. Neither file may exist yet; the key's mode is 0600.
    public func write(certificate certificateFile: String, key keyFile: String) throws(RaftError) {
        try IssuedCertificate(certificate: certificatePEM(), key: key.pem())
            .write(certificate: certificateFile, key: keyFile)
    }

    /// Issues a certificate with a new key for one holder.
    ///
    /// A peer's certificate can be used as server and as client, any other only as client. If this authority is an
    /// intermediate, its chain follows the certificate.
    ///
    /// - Parameters:
    ///   - principal: The holder's cluster, role and name.
    ///   - hosts: DNS names and IP addresses to add to the certificate. Nodes ignore them.
    ///   - validity: how long the certificate is valid, from now on; above zero.
    /// - Throws: `RaftError.Code.transport` for a host that is neither a DNS name nor an IP address.
    public func issue(
        _ principal: Principal, hosts: [String] = [], validity: Duration = .seconds(365 * 86_400)
    ) throws(RaftError) -> IssuedCertificate {
        guard validity > .zero else { throw RaftError(.transport, "validity \(validity) is not above zero") }
        return try issue(
            // `etcd grpc-proxy` refuses a client's certificate that has a common name.
            name: String("\(principal.certificateRole) \(principal.name)".prefix(64)),
            field: principal.role == .peer ? "CN" : "OU", uris: [principal.uri], hosts: hosts,
            usage: principal.role == .peer ? "serverAuth,clientAuth" : "clientAuth",
            notBefore: -CertificateBuilder.leeway, notAfter: validity.clampedSeconds)
    }

    /// Issues any kind of leaf certificate, including invalid ones for tests. Times are in seconds from now.
    package func issue(
        name: String, field: String = "CN", uris: [String], hosts: [String] = [], usage: String?, isCA: Bool = false,
        notBefore: Int64,
        notAfter: Int64
    ) throws(RaftError) -> IssuedCertificate {
        let leafKey = try PrivateKey()
        let builder = try CertificateBuilder(
            name: name, field: field, key: leafKey, notBefore: notBefore, notAfter: notAfter)
        try builder.add(NID_basic_constraints, isCA ? "critical,CA:TRUE" : "critical,CA:FALSE", issuer: certificate)
        try builder.add(NID_key_usage, "critical,digitalSignature" + (isCA ? ",keyCertSign" : ""), issuer: certificate)
        if let usage { try builder.add(NID_ext_key_usage, usage, issuer: certificate) }
        try builder.add(NID_subject_key_identifier, "hash", issuer: certificate)
        try builder.add(NID_authority_key_identifier, "keyid", issuer: certificate)
        var names = uris.map { "URI:\($0)" }
        for host in hosts { names.append(try Self.alternativeName(host)) }
        if !names.isEmpty {
            try builder.add(NID_subject_alt_name, names.joined(separator: ","), issuer: certificate)
        }
        let leaf = try builder.sign(by: certificate, key)
        var text = ""
        for member in [leaf] + chain { text += try CertificateBuilder.pem(member) }
        return IssuedCertificate(certificate: text, key: try leafKey.pem())
    }

    /// Returns the name with the prefix `DNS:` or `IP:` for the extension. The check is strict because OpenSSL parses
    /// the text, and would take a comma for the beginning of another name.
    private static func alternativeName(_ host: String) throws(RaftError) -> String {
        let bytes = Array(host.utf8)
        func all(_ isAllowed: (UInt8) -> Bool) -> Bool { bytes.allSatisfy(isAllowed) }
        func isDigit(_ byte: UInt8) -> Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) }
        func isLetter(_ byte: UInt8) -> Bool { (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20) }
        if (1...253).contains(bytes.count) {
            if all({ isDigit($0) || $0 == UInt8(ascii: ".") }) { return "IP:\(host)" }
            if bytes.contains(UInt8(ascii: ":")), all({ isDigit($0) || isLetter($0) || $0 == UInt8(ascii: ":") }) {
                return "IP:\(host)"
            }
            if all({ isDigit($0) || isLetter($0) || $0 == UInt8(ascii: ".") || $0 == UInt8(ascii: "-") }) {
                return "DNS:\(host)"
            }
        }
        throw RaftError(
            .transport, "\"\(host)\" is neither a host name nor an IP address; a certificate cannot carry it")
    }
}
