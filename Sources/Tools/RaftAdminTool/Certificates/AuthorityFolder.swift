internal import RaftPlatform

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// The folder of an authority's key. A certificate stays valid until it expires, wherever its file is, so it must stay
/// revocable. The folder therefore has copies, with their chains: in `.issued` of all that the authority has signed, and in
/// `replaced` of those that were rotated.
///
/// The record is hidden, so that `cp FOLDER/*` in a script meets no directory.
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
    /// It is beside the key itself, so that every link to the key finds the same one.
    private let record: String

    init(certificate: String, key: String) throws(RaftError) {
        authority = try CertificateAuthority(certificate: certificate, key: key)
        ca = certificate
        path = URL(fileURLWithPath: key).deletingLastPathComponent().path
        record = URL(fileURLWithPath: key).resolvingSymlinksInPath().deletingLastPathComponent().path + "/.issued"
    }

    /// The certificates that a name stands for, and the holders of that name in other clusters that it leaves out.
    ///
    /// A name without a cluster means the holders whose files are in the folder. Otherwise it must fit only one in the record.
    func issued(to name: String, among all: [Issued]) throws(Failure) -> (own: [Issued], namesakes: [String]) {
        let found = all.filter { $0.isHeld(by: name) }
        let holders = Set(found.map(\.holder))
        let inFolder = Set(found.filter { !$0.path.hasPrefix(record + "/") }.map(\.holder))
        guard holders.count > 1 else { return (found, []) }
        guard !inFolder.isEmpty else {
            throw Failure(
                .refused, "\(name) fits \(holders.sorted().joined(separator: " and ")); give the whole URI as the name")
        }
        return (found.filter { inFolder.contains($0.holder) }, holders.subtracting(inFolder).sorted())
    }

    /// Creates an authority. The first certificate in its record is its own.
    @discardableResult
    static func create(name: String, days: Int, certificate: String, key: String) throws(RaftError) -> AuthorityFolder {
        try CertificateAuthority(name: name, validity: .seconds(days * 86_400)).write(
            certificate: certificate, key: key)
        let folder = try AuthorityFolder(certificate: certificate, key: key)
        folder.addToRecord(
            try folder.authority.certificatePEM(), serial: try CertificateInfo.inspect(certificate).serial)
        return folder
    }

    /// Whether the record is as old as the authority.
    var isRecordComplete: Bool {
        (try? CertificateInfo.inspect(ca)).map { access("\(record)/\($0.serial).pem", F_OK) == 0 } ?? false
    }

    /// Signs a certificate, and records it before anybody can have it.
    func issue(_ principal: Principal, hosts: [String] = [], days: Int) throws(RaftError) -> IssuedCertificate {
        let issued = try authority.issue(principal, hosts: hosts, validity: .seconds(days * 86_400))
        addToRecord(issued.certificate, serial: try issued.serial())
        return issued
    }

    /// The same, into new files.
    func issue(_ principal: Principal, hosts: [String] = [], days: Int, certificate: String, key: String)
        throws(RaftError)
    {
        let issued = try issue(principal, hosts: hosts, days: days)
        do { try issued.write(certificate: certificate, key: key) } catch {
            // Its key exists nowhere.
            unlink("\(record)/\(try issued.serial()).pem")
            throw error
        }
    }

    /// A failure is only a warning, because the key may be on a read-only mount.
    private func addToRecord(_ certificates: String, serial: String) {
        do { try Self.keep(certificates, serial: serial, in: record) } catch {
            Console.error(
                "the certificate is not recorded, so `raft cert revoke --name` may miss it: \(error.message); its serial is \(serial)"
            )
        }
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
        func certificates(in folder: String) -> [Issued] {
            let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
            return names.sorted().filter { $0.hasSuffix(".pem") }.compactMap { name -> Issued? in
                let file = "\(folder)/\(name)"
                guard isWanted(file), let info = try? CertificateInfo.inspect(file),
                    info.notAfter >= TLSContext.now
                else { return nil }
                return Issued(path: file, info: info, isReplaced: folder == replaced)
            }
        }
        // The record does not say which were replaced, so it only adds the others.
        let found = certificates(in: path) + certificates(in: replaced)
        let serials = Set(found.map(\.info.serial))
        return found + certificates(in: record).filter { !serials.contains($0.info.serial) }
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
        do throws(Failure) {
            if old.notAfter >= TLSContext.now {
                try Self.keep(PlainFile.text(certificate), serial: old.serial, in: replaced)
            }
        } catch {
            warning = "the old \(certificate) is not kept: \(error.message); its serial is \(old.serial)"
        }
        let new = try authority.renew(
            certificate: certificate, key: key, validity: .seconds(days * 86_400), hosts: hosts
        ) { issued in
            if let serial = try? issued.serial() { addToRecord(issued.certificate, serial: serial) }
        }
        for folder in [replaced, record] { Self.removeExpired(in: folder) }
        return (new, warning)
    }

    /// Copies the certificates in a PEM text, without a key that it may hold.
    private static func keep(_ text: String, serial: String, in folder: String) throws(Failure) {
        guard mkdir(folder, 0o755) == 0 || errno == EEXIST else { throw .system("create", folder) }
        var copy = ""
        var isInCertificate = false
        for line in PEMText(Array(text.utf8)).text.split(whereSeparator: \.isNewline) {
            if line.contains("-----BEGIN CERTIFICATE-----") { isInCertificate = true }
            if isInCertificate { copy += line + "\n" }
            if line.contains("-----END CERTIFICATE-----") { isInCertificate = false }
        }
        try PlainFile.replace("\(folder)/\(serial).pem", with: copy, mode: 0o644)
    }

    private static func removeExpired(in folder: String) {
        for name in (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? [] {
            guard let info = try? CertificateInfo.inspect("\(folder)/\(name)"), name == info.serial + ".pem",
                info.notAfter < TLSContext.now - 30 * 86_400
            else { continue }
            unlink("\(folder)/\(name)")
        }
    }
}
