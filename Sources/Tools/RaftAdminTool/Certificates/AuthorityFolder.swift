internal import RaftPlatform

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// The folder of an authority's key. It has the certificates in use, and in `replaced` the earlier ones: they stay valid until
/// they expire, so they must stay revocable.
struct AuthorityFolder {
    struct Issued {
        let path: String
        let info: CertificateInfo
        let isReplaced: Bool

        var holder: String { info.uris.first ?? info.subject }
        var node: NodeID? { try? Principal(uri: holder).node }

        /// - Parameter name: a URI, or its role and name.
        func isHeld(by name: String) -> Bool {
            holder == name || holder.split(separator: "/").dropFirst(2).joined(separator: "/") == name
        }
    }

    let authority: CertificateAuthority
    let path: String
    private let ca: String
    private var replaced: String { path + "/replaced" }

    init(certificate: String, key: String) throws(RaftError) {
        authority = try CertificateAuthority(certificate: certificate, key: key)
        ca = certificate
        path = URL(fileURLWithPath: key).deletingLastPathComponent().path
    }

    /// Runs `body` while no other process does so for this key, if its file can be locked. The lock of the folder would not
    /// do, because writing a list takes that.
    static func excludingOthers(fromKey key: String, _ body: () async throws -> Void) async throws {
        let lock = open(key, O_RDONLY | O_CLOEXEC)
        guard lock >= 0 else { return try await body() }
        defer { close(lock) }
        while flock(lock, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK { try await Task.sleep(for: .milliseconds(50)) }
        defer { flock(lock, LOCK_UN) }
        try await body()
    }

    /// The authority's certificates that have not expired.
    func issued() -> [Issued] { certificates(where: authority.hasIssued) }

    /// Those of the other authorities in the CA file, such as the one that is being replaced.
    func issuedByOthers(includingIntermediates: Bool) -> [Issued] {
        certificates { authority.isOfOther(in: ca, $0, includingIntermediates: includingIntermediates) }
    }

    /// Those with one of these serial numbers, unless this authority has used the same number.
    func issuedByOthers(serials: [String]) -> [Issued] {
        let wanted = Set(serials).subtracting(issued().map(\.info.serial))
        return certificates { !authority.hasIssued($0) }.filter { wanted.contains($0.info.serial) }
    }

    /// What a file of lists revokes, by this authority and the others in the folder's CA files.
    func revocations(in file: String, alsoTrusting other: String? = nil) throws(Failure) -> OfflineRevocations {
        let paths = [ca, other].compactMap(\.self) + BundleFile.trustFiles.map { "\(path)/\($0)" }
        let authorities = paths.compactMap { try? PlainFile.text($0) }
        do { return try OfflineRevocations(file: file, authorities: authorities) } catch { throw Failure(error) }
    }

    private func certificates(where isWanted: (_ path: String) -> Bool) -> [Issued] {
        [path, replaced].flatMap { folder in
            let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
            return names.sorted().filter { $0.hasSuffix(".pem") }.compactMap { name -> Issued? in
                let file = "\(folder)/\(name)"
                guard isWanted(file), let info = try? CertificateInfo.inspect(file),
                    info.notAfter >= TLSContext.now
                else { return nil }
                return Issued(path: file, info: info, isReplaced: folder == replaced)
            }
        }
    }

    /// Replaces a certificate and its key, after it has copied the certificate.
    ///
    /// - Parameter hosts: nil for those of the old certificate.
    /// - Returns: also a warning if there is no copy, because the folder cannot be written.
    func rotate(certificate: String, key: String, days: Int, hosts: [String]? = nil) throws(RaftError) -> (
        new: CertificateInfo, warning: String?
    ) {
        let old = try CertificateInfo.inspect(certificate)
        var warning: String?
        do { try keep(certificate, old) } catch {
            warning = "the old \(certificate) is not kept: \(error.message); its serial is \(old.serial)"
        }
        return (
            try authority.renew(certificate: certificate, key: key, validity: .seconds(days * 86_400), hosts: hosts),
            warning
        )
    }

    private func keep(_ file: String, _ info: CertificateInfo) throws(Failure) {
        guard info.notAfter >= TLSContext.now else { return }
        guard mkdir(replaced, 0o755) == 0 || errno == EEXIST else { throw .system("create", replaced) }
        // Without a key that the file may hold.
        let end = "-----END CERTIFICATE-----"
        let lines = try PlainFile.text(file).split(whereSeparator: \.isNewline)
            .drop { !$0.contains("-----BEGIN CERTIFICATE-----") }.prefix { !$0.contains(end) }
        try PlainFile.replace(
            "\(replaced)/\(info.serial).pem", with: lines.joined(separator: "\n") + "\n\(end)\n", mode: 0o644)
        for name in (try? FileManager.default.contentsOfDirectory(atPath: replaced)) ?? [] {
            guard let other = try? CertificateInfo.inspect("\(replaced)/\(name)"), name == other.serial + ".pem",
                other.notAfter < TLSContext.now - 30 * 86_400
            else { continue }
            unlink("\(replaced)/\(name)")
        }
    }
}
