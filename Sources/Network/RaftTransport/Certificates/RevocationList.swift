internal import COpenSSL
internal import Raft

/// Owns an authority's revocation list.
final class RevocationList: @unchecked Sendable {
    // @unchecked: an X509_CRL is never changed after its creation, and OpenSSL's caches inside it have their own locks.
    let pointer: OpaquePointer
    private let cachedFinalSerials = Locked<Set<String>?>(nil)

    /// Takes ownership of one reference.
    init(owning pointer: OpaquePointer) {
        self.pointer = pointer
        // Otherwise the first handshake sorts the entries, on its event loop and while another thread may read them.
        OPENSSL_sk_sort(X509_CRL_get_REVOKED(pointer))
    }

    deinit { X509_CRL_free(pointer) }

    /// Reads the revocation lists in a PEM or DER file; at least one.
    static func all(in bytes: [UInt8], path: String) throws(RaftError) -> [RevocationList] {
        var (lists, isWhole) = readDER(bytes)
        if lists.isEmpty {
            lists = embedded(in: bytes)
            isWhole = damage(in: bytes, besides: lists) == nil
        }
        guard !lists.isEmpty, isWhole else {
            throw RaftError(
                .transport,
                "revocation list file \(path) \(lists.isEmpty ? "holds no list" : "is damaged after list \(lists.count)"); it must hold revocation lists, all PEM or all DER"
            )
        }
        return lists
    }

    /// Returns the intact lists among other PEM data.
    static func embedded(in bytes: [UInt8]) -> [RevocationList] {
        let found = try? X509Certificate.readPEM(bytes, path: "") {
            PEM_read_bio_X509_CRL($0, nil, nil, nil).map(RevocationList.init(owning:))
        }
        return found?.items ?? []
    }

    /// Says why a PEM file may hold more lists than were read from it; nil if it does not. OpenSSL skips what it does not
    /// recognize.
    ///
    /// - Parameter authorities: those that may have signed the lists.
    static func damage(in bytes: [UInt8], besides read: [RevocationList], authorities: [X509Certificate] = [])
        -> String?
    {
        let pem = PEMText(bytes)
        if pem.hasBinaryPart {
            return
                "has binary data, or text in two encodings; save all of it as UTF-8, and convert a revocation list with `openssl crl -inform DER`"
        }
        if pem.listCount > read.count {
            return
                "has \(pem.listCount) revocation lists, of which \(pem.listCount - read.count) cannot be read; replace them with whole copies"
        }
        if pem.hasHiddenPart {
            return
                "has PKCS #7, or base64 without intact BEGIN and END lines, which may be a revocation list; replace it with a whole copy in PEM, or remove it"
        }
        return read.first { $0.isAltered(among: authorities) }.map {
            "has a revocation list of \($0.issuer) that was changed after it was signed; replace it with a whole copy"
        }
    }

    /// Whether the list names the key of one of these authorities, but none has signed it.
    func isAltered(among authorities: [X509Certificate]) -> Bool {
        let named = authorities.filter { authority in
            guard let identifier = X509_get0_subject_key_id(authority.pointer) else { return false }
            let key = Array(X509Certificate.octets(identifier))
            return !key.isEmpty && authorityKey.contains(key)
        }
        return !named.isEmpty && !named.contains(where: hasSignature)
    }

    private static func readDER(_ bytes: [UInt8]) -> (lists: [RevocationList], isWhole: Bool) {
        OpenSSLLibrary.prepare()
        defer { ERR_clear_error() }
        return bytes.withUnsafeBufferPointer { bytes in
            var (lists, next) = ([RevocationList](), bytes.baseAddress)
            let end = next?.advanced(by: bytes.count)
            while let start = next, let end, start < end {
                guard let list = d2i_X509_CRL(nil, &next, end - start) else { return (lists, false) }
                lists.append(RevocationList(owning: list))
            }
            return (lists, true)
        }
    }

    /// The number of revoked certificates.
    var count: Int { max(0, Int(OPENSSL_sk_num(X509_CRL_get_REVOKED(pointer)))) }

    var issuer: String { X509Certificate.line(X509_CRL_get_issuer(pointer)) }

    /// Seconds since 1970.
    var lastUpdate: Int64 { X509Certificate.seconds(X509_CRL_get0_lastUpdate(pointer)) }
    /// Seconds since 1970; nil for a list without this field, which never expires.
    var nextUpdate: Int64? { X509_CRL_get0_nextUpdate(pointer).map { X509Certificate.seconds($0) } }

    /// The serial numbers of the revoked certificates, in hex.
    var serials: [String] { serials { _ in true } }

    /// The same without the certificates that are only on hold, or whose hold has ended.
    var finalSerials: Set<String> {
        cachedFinalSerials.withLock { cached in
            let found = cached ?? Set(serials(where: Self.isFinal))
            cached = found
            return found
        }
    }

    var heldSerials: Set<String> { Set(serials { raft_revocation_reason($0) == CRL_REASON_CERTIFICATE_HOLD }) }

    private static func isFinal(_ entry: OpaquePointer) -> Bool {
        let reason = raft_revocation_reason(entry)
        return reason != CRL_REASON_CERTIFICATE_HOLD && reason != CRL_REASON_REMOVE_FROM_CRL
    }

    private static func serial(of entry: OpaquePointer) -> String {
        X509Certificate.hex(X509Certificate.octets(X509_REVOKED_get0_serialNumber(entry)))
    }

    private func serials(where isWanted: (OpaquePointer) -> Bool) -> [String] {
        guard let entries = X509_CRL_get_REVOKED(pointer) else { return [] }
        return (0..<max(0, OPENSSL_sk_num(entries))).compactMap { position in
            guard let entry = OpaquePointer(OPENSSL_sk_value(entries, position)), isWanted(entry) else { return nil }
            return Self.serial(of: entry)
        }
    }

    func isNamed(after authority: X509Certificate) -> Bool {
        X509_NAME_cmp(X509_CRL_get_issuer(pointer), X509_get_subject_name(authority.pointer)) == 0
    }

    /// Whether `authority` issued the list, by name and signature.
    func isSigned(by authority: X509Certificate) -> Bool { isNamed(after: authority) && hasSignature(of: authority) }

    private func hasSignature(of authority: X509Certificate) -> Bool {
        guard let key = X509_get0_pubkey(authority.pointer) else { return false }
        ERR_clear_error()
        defer { ERR_clear_error() }
        return X509_CRL_verify(pointer, key) == 1
    }

    /// Empty if the list does not name its authority's key.
    private var authorityKey: [UInt8] {
        let item = X509_CRL_get_ext(pointer, X509_CRL_get_ext_by_NID(pointer, NID_authority_key_identifier, -1))
        return item.map { Array(X509Certificate.octets(X509_EXTENSION_get_data($0))) } ?? []
    }

    /// Whether this is a later list of the same authority, and valid. Lists for a part of its certificates renew none.
    func renews(_ other: RevocationList, now: Int64) -> Bool {
        // Otherwise an outdated list would displace a valid one, and block the reload of all other files.
        if nextUpdate ?? .max <= now, other.nextUpdate ?? .max > now { return false }
        return issuer == other.issuer && authorityKey == other.authorityKey && lastUpdate <= now
            && isLater(than: other) && !isPartial && !other.isPartial
    }

    func isSame(as other: RevocationList) -> Bool { X509_CRL_match(pointer, other.pointer) == 0 }

    /// Whether both name the same key, or are the same list. It verifies no signature.
    func hasSameSigner(as other: RevocationList) -> Bool {
        isSame(as: other) || issuer == other.issuer && !authorityKey.isEmpty && authorityKey == other.authorityKey
    }

    var isDelta: Bool { X509_CRL_get_ext_by_NID(pointer, NID_delta_crl, -1) >= 0 }

    func isLater(than other: RevocationList) -> Bool { (lastUpdate, number) > (other.lastUpdate, other.number) }

    private var isPartial: Bool {
        [NID_issuing_distribution_point, NID_delta_crl].contains { X509_CRL_get_ext_by_NID(pointer, $0, -1) >= 0 }
    }

    /// Throws if the lists of the same authority would shut out all its callers, or are older and lack a revocation.
    func checkReplacement(among lists: [RevocationList], path: String, now: Int64) throws(RaftError) {
        let same = lists.filter { $0.issuer == issuer && $0.authorityKey == authorityKey }
        guard lastUpdate <= now, let first = same.map(\.lastUpdate).min() else { return }
        let name = "the revocation list of \(issuer) in \(path)"
        guard first <= now else {
            throw RaftError(
                .transport, "\(name) is not valid before \(UTC.text(first)), and is loaded then; check the clocks")
        }
        // A stale copy that was renewed has a later date, but no higher number.
        guard same.allSatisfy({ $0.lastUpdate < lastUpdate || $0.number > 0 && $0.number <= number }),
            let serial = Set(serials).subtracting(same.flatMap(\.serials)).min()
        else { return }
        throw RaftError(
            .transport,
            "\(name) is older than the one in use, number \(number) of \(UTC.text(lastUpdate)), and lacks serial \(serial), which stays revoked; copy the newest list"
        )
    }

    /// Creates a list of `issuer` that contains all entries of `old` and the given certificates.
    ///
    /// - Parameter validity: how long the list is valid, from now on, in seconds.
    static func make(
        by issuer: X509Certificate, _ key: PrivateKey, old: RevocationList?, adding certificates: [X509Certificate],
        serials: [String] = [], validity: Int64
    ) throws(RaftError) -> RevocationList {
        func failure() -> RaftError {
            RaftError(.transport, "cannot make a revocation list: \(OpenSSLErrors.take())")
        }
        ERR_clear_error()
        guard let pointer = X509_CRL_new() else { throw failure() }
        let list = RevocationList(owning: pointer)
        let now = X509_gmtime_adj(nil, 0)
        // The list starts in the past, so that a side whose clock is slow does not take it for a future one.
        let begin = X509_time_adj_ex(nil, 0, -Int(CertificateBuilder.leeway), nil)
        let end = X509_time_adj_ex(nil, Int32(clamping: validity / 86_400), Int(validity % 86_400), nil)
        defer {
            ASN1_TIME_free(now)
            ASN1_TIME_free(begin)
            ASN1_TIME_free(end)
        }
        guard X509_CRL_set_version(pointer, 1) == 1,
            X509_CRL_set_issuer_name(pointer, X509_get_subject_name(issuer.pointer)) == 1,
            X509_CRL_set1_lastUpdate(pointer, begin) == 1, X509_CRL_set1_nextUpdate(pointer, end) == 1
        else { throw failure() }
        let added = certificates.map(\.serial) + serials
        if let old, let entries = X509_CRL_get_REVOKED(old.pointer) {
            for position in 0..<max(0, OPENSSL_sk_num(entries)) {
                guard let entry = OpaquePointer(OPENSSL_sk_value(entries, position)) else { throw failure() }
                // A revocation takes the place of a hold.
                if !isFinal(entry), added.contains(serial(of: entry)) { continue }
                guard let copy = X509_REVOKED_dup(entry),
                    X509_CRL_add0_revoked(pointer, copy) == 1
                else { throw failure() }
            }
        }
        var known = old?.finalSerials ?? []
        for serial in added where known.insert(serial).inserted {
            guard let entry = X509_REVOKED_new() else { throw failure() }
            // The text lacks the sign, and some authorities have issued negative numbers.
            let own = certificates.first { $0.serial == serial }.map { X509_get0_serialNumber($0.pointer) }
            let number = own.map { ASN1_INTEGER_dup($0) } ?? s2i_ASN1_INTEGER(nil, "0x" + serial)
            defer { ASN1_INTEGER_free(number) }
            guard number != nil, X509_REVOKED_set_serialNumber(entry, number) == 1,
                X509_REVOKED_set_revocationDate(entry, now) == 1, X509_CRL_add0_revoked(pointer, entry) == 1
            else {
                X509_REVOKED_free(entry)
                throw failure()
            }
        }
        // Distinguishes the lists of two authorities with the same name, which coexist while one replaces the other.
        var context = X509V3_CTX()
        X509V3_set_ctx(&context, issuer.pointer, nil, nil, pointer, 0)
        guard let item = X509V3_EXT_conf_nid(nil, &context, NID_authority_key_identifier, "keyid:always") else {
            throw failure()
        }
        defer { X509_EXTENSION_free(item) }
        guard X509_CRL_add_ext(pointer, item, -1) == 1, list.setNumber(old.map { $0.number + 1 } ?? 1),
            X509_CRL_sort(pointer) == 1, X509_CRL_sign(pointer, key.pointer, key.digest) > 0
        else { throw failure() }
        return list
    }

    /// The number of the list, which increases with each new list of an authority; zero if it has none.
    var number: Int64 {
        guard let number = raft_crl_number(pointer) else { return 0 }
        defer { ASN1_INTEGER_free(number) }
        var value: Int64 = 0
        return ASN1_INTEGER_get_int64(&value, number) == 1 ? value : 0
    }

    private func setNumber(_ number: Int64) -> Bool {
        guard let value = ASN1_INTEGER_new() else { return false }
        defer { ASN1_INTEGER_free(value) }
        return ASN1_INTEGER_set_int64(value, number) == 1
            && X509_CRL_add1_ext_i2d(pointer, NID_crl_number, UnsafeMutableRawPointer(value), 0, 0) == 1
    }

    func pem() throws(RaftError) -> String {
        guard let sink = BIO_new(BIO_s_mem()) else {
            throw RaftError(.transport, "out of memory writing a revocation list")
        }
        defer { BIO_free(sink) }
        guard PEM_write_bio_X509_CRL(sink, pointer) == 1 else {
            throw RaftError(.transport, "cannot write a revocation list: \(OpenSSLErrors.take())")
        }
        return X509Certificate.drain(sink)
    }
}
