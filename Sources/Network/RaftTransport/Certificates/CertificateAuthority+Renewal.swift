internal import COpenSSL
package import Raft

/// The contents of an authority's revocation list.
package struct RevocationSummary: Hashable, Sendable {
    package let issuer: String
    /// The number of the list, which increases with each new list of an authority.
    package let number: Int64
    /// The serial numbers of the revoked certificates, in hex.
    package let serials: [String]
    /// The time at which the list must be renewed, in seconds since 1970-01-01 UTC.
    package let nextUpdate: Int64?

    init(_ list: RevocationList) {
        issuer = list.issuer
        number = list.number
        serials = list.serials
        nextUpdate = list.nextUpdate
    }

    /// Reads the revocation lists in a PEM or DER file.
    ///
    /// - Throws: `RaftError.Code.transport` when the file cannot be read or holds none.
    package static func inspect(_ file: String) throws(RaftError) -> [RevocationSummary] {
        try RevocationList.all(in: SecureFile.read(file, .list), path: file).map { RevocationSummary($0) }
    }
}

extension CertificateAuthority {
    /// Revokes certificates: adds them to this authority's revocation list in a file, and renews the list. The file is
    /// replaced atomically, or created if it does not exist. Lists of other authorities in it are kept.
    ///
    /// - Parameters:
    ///   - certificates: paths of PEM files. The first certificate in each is revoked. Empty to only renew the list.
    ///   - file: the path of the revocation list.
    ///   - validity: how long the list is valid, from now on; above zero.
    /// - Throws: `RaftError.Code.transport` for a certificate that this authority did not issue, or a file that
    ///   cannot be used. Nothing is changed then.
    package func revoke(
        _ certificates: [String], in file: String, validity: Duration = .seconds(30 * 86_400)
    ) throws(RaftError) -> RevocationSummary {
        try revoke(certificates, serials: [], in: file, validity: validity)
    }

    /// See ``CertificateID/authority``.
    package var keyHash: String { certificate.keyHash }

    /// Whether a PEM file begins with a certificate of this authority.
    package func hasIssued(_ path: String) -> Bool {
        (try? X509Certificate.read(path, .certificate))?[0].isIssued(by: certificate) ?? false
    }

    /// Whether another authority in a CA file has issued the certificate with which a PEM file begins.
    package func isOfOther(in ca: String, _ path: String, includingIntermediates: Bool) -> Bool {
        guard let leaf = (try? X509Certificate.read(path, .certificate))?[0], !leaf.isIssued(by: certificate) else {
            return false
        }
        let authorities = (try? X509Certificate.read(ca, .authority)) ?? []
        guard includingIntermediates else { return authorities.contains(where: leaf.isIssued) }
        let signers = ListSigners(authorities, and: (try? SecureFile.read(path, .certificate)) ?? [])
        return signers.all.contains { leaf.isIssued(by: $0.certificate) }
    }

    /// - Parameter serials: as in ``CertificateInfo/serial``.
    package func revoke(
        _ certificates: [String], serials: [String], in file: String, validity: Duration
    ) throws(RaftError) -> RevocationSummary {
        guard validity > .zero else { throw RaftError(.transport, "validity \(validity) is not above zero") }
        var leaves: [X509Certificate] = []
        for path in certificates {
            let leaf = try X509Certificate.read(path, .certificate)[0]
            guard !leaf.hasSameKey(as: certificate) else {
                throw RaftError(
                    .transport, "certificate \(path) is the authority's own; remove it from the CA files instead")
            }
            guard leaf.isIssued(by: certificate) else {
                throw RaftError(
                    .transport,
                    "certificate \(path) was issued by \(leaf.issuer), not by this authority, \(certificate.subject): only its own authority can revoke it"
                )
            }
            leaves.append(leaf)
        }
        return try SecureFile.excludingOthers(from: file) { () throws(RaftError) in
            try add(leaves, serials: serials, to: file, validity: validity)
        }
    }

    private func add(
        _ leaves: [X509Certificate], serials: [String], to file: String, validity: Duration
    ) throws(RaftError) -> RevocationSummary {
        var lists: [RevocationList] = []
        var mode: UInt32 = 0o644
        if let old = FileStamp(file) {
            mode = old.mode
            lists = try RevocationList.all(in: SecureFile.read(file, .list), path: file)
        }
        // There are several if the files of two folders were joined.
        let own = lists.filter { $0.isSigned(by: certificate) }.sorted { $0.number > $1.number }
        let list = try RevocationList.make(
            by: certificate, key, old: own.first, adding: leaves,
            serials: serials + own.dropFirst().flatMap(\.finalSerials), validity: validity.clampedSeconds)
        lists.removeAll { $0.isSigned(by: certificate) }
        lists.append(list)
        var text = ""
        for list in lists { text += try list.pem() }
        try SecureFile.replace([(file, text, .init(mode))])
        return RevocationSummary(list)
    }

    /// Replaces a certificate and its key with new ones for the same holder and hosts. A node that watches the files
    /// loads them without a restart.
    ///
    /// The old certificate may come from another authority, and may have expired.
    ///
    /// - Throws: `RaftError.Code.transport` when the old certificate has no identity, or a file cannot be used. Both
    ///   files are unchanged then, unless replacing the second one or the last sync failed, which the error states.
    package func renew(
        certificate certificateFile: String, key keyFile: String, validity: Duration = .seconds(365 * 86_400)
    ) throws(RaftError) -> CertificateInfo {
        try renew(certificate: certificateFile, key: keyFile, validity: validity, hosts: nil) { _ in }
    }

    /// - Parameters:
    ///   - hosts: nil for those of the old certificate.
    ///   - record: gets the new certificate before any file changes.
    package func renew(
        certificate certificateFile: String, key keyFile: String, validity: Duration, hosts: [String]?,
        record: (IssuedCertificate) -> Void
    ) throws(RaftError) -> CertificateInfo {
        let bytes = try SecureFile.read(certificateFile, .certificate)
        let old = try X509Certificate.all(in: bytes, path: certificateFile, .certificate)[0]
        _ = try PrivateKey(file: keyFile)
        let names = old.alternativeNames
        let issued = try issue(try old.principal(), hosts: hosts ?? names.dns + names.ips, validity: validity)
        let new = try X509Certificate.all(in: Array(issued.certificate.utf8), path: certificateFile, .certificate)[0]
        record(issued)
        try SecureFile.replace([(keyFile, issued.key, 0o600), (certificateFile, issued.certificate, 0o644)])
        return CertificateInfo(new)
    }
}
