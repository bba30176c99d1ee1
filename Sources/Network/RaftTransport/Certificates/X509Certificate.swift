internal import COpenSSL
internal import Raft
internal import RaftPlatform

/// Owns an OpenSSL certificate.
final class X509Certificate: @unchecked Sendable {
    // @unchecked: an X509 is never changed after its creation, and OpenSSL's caches inside it have their own locks.
    let pointer: OpaquePointer

    /// Takes ownership of one reference.
    init(owning pointer: OpaquePointer) { self.pointer = pointer }
    deinit { X509_free(pointer) }

    /// Reads the certificates in a PEM file; at least one.
    static func all(in bytes: [UInt8], path: String, _ kind: SecureFile.Kind) throws(RaftError) -> [X509Certificate] {
        let (certificates, isWhole) = try readPEM(bytes, path: path) {
            PEM_read_bio_X509($0, nil, nil, nil).map(X509Certificate.init(owning:))
        }
        guard !certificates.isEmpty, isWhole else {
            throw RaftError(
                .transport,
                "\(kind.rawValue) file \(path) \(certificates.isEmpty ? "holds no certificate" : "is damaged after certificate \(certificates.count)"); it must hold PEM certificates"
            )
        }
        return certificates
    }

    /// Reads items from a PEM file by calling `next` until it returns nil. `isWhole` is false if damaged PEM data
    /// follows the last item.
    static func readPEM<Item>(
        _ bytes: [UInt8], path: String, _ next: (OpaquePointer) -> Item?
    ) throws(RaftError) -> (items: [Item], isWhole: Bool) {
        try reading(bytes, path: path) { source in
            var items: [Item] = []
            while let item = next(source) { items.append(item) }
            let last = ERR_peek_last_error()
            ERR_clear_error()
            let isWhole = ERR_reason_error_string(last).map { String(cString: $0) } == "no start line"
            return (items, isWhole)
        }
    }

    /// Calls `body` with an OpenSSL source that reads a PEM file. The source is valid until `body` returns.
    static func reading<Result>(
        _ bytes: [UInt8], path: String, _ body: (OpaquePointer) throws(RaftError) -> Result
    ) throws(RaftError) -> Result {
        OpenSSLLibrary.prepare()
        return try PEMText(bytes).bytes.withUnsafeBufferPointer { bytes throws(RaftError) in
            ERR_clear_error()
            guard let source = BIO_new_mem_buf(bytes.baseAddress, Int32(bytes.count)) else {
                throw RaftError(.transport, "\(path) is empty, or there is no memory to read it")
            }
            defer { BIO_free(source) }
            return try body(source)
        }
    }

    struct AlternativeNames {
        var uris: [String] = []
        var dns: [String] = []
        var ips: [String] = []
    }

    /// The subject alternative names. A name that contains a zero byte or non-ASCII characters is returned as an empty
    /// string, which no check accepts.
    var alternativeNames: AlternativeNames {
        var names = AlternativeNames()
        guard let extensions = X509_get_ext_d2i(pointer, NID_subject_alt_name, nil, nil) else { return names }
        let list = OpaquePointer(extensions)
        defer { GENERAL_NAMES_free(list) }
        for position in 0..<OPENSSL_sk_num(list) {
            guard let item = OPENSSL_sk_value(list, position) else { continue }
            let name = item.assumingMemoryBound(to: GENERAL_NAME.self).pointee
            switch name.type {
            case GEN_URI: names.uris.append(Self.text(name.d.uniformResourceIdentifier))
            case GEN_DNS: names.dns.append(Self.text(name.d.dNSName))
            case GEN_IPADD: names.ips.append(Self.address(name.d.iPAddress))
            default: break
            }
        }
        return names
    }

    static func octets(_ string: raft_asn1_string?) -> UnsafeBufferPointer<UInt8> {
        guard let string, let data = ASN1_STRING_get0_data(string) else {
            return UnsafeBufferPointer(start: nil, count: 0)
        }
        return UnsafeBufferPointer(start: data, count: Int(ASN1_STRING_length(string)))
    }

    private static func text(_ string: raft_asn1_string?) -> String {
        let bytes = octets(string)
        return bytes.allSatisfy { (0x20..<0x7f).contains($0) } ? String(decoding: bytes, as: UTF8.self) : ""
    }

    private static func address(_ string: raft_asn1_string?) -> String {
        let bytes = octets(string)
        guard bytes.count == 4 || bytes.count == 16 else { return "" }
        var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        inet_ntop(bytes.count == 4 ? AF_INET : AF_INET6, bytes.baseAddress, &text, socklen_t(text.count))
        return text.withUnsafeBufferPointer { String(cString: $0.baseAddress!) }
    }

    /// Returns the identity of a leaf certificate that can be used on a connection.
    ///
    /// - Throws: unless the certificate has exactly one URI in the identity format, is not an authority, and has an
    ///   extended key usage.
    func principal() throws(RaftError) -> Principal {
        let uris = alternativeNames.uris
        guard uris.count == 1 else {
            throw RaftError(
                .transport,
                "certificate \(subject) has \(uris.count) URI names; an identity is exactly one, raft://<cluster>/<role>/<name>"
            )
        }
        let principal = try Principal(uri: uris[0])
        try checkIsNoAuthority()
        guard X509_get_extended_key_usage(pointer) != UInt32.max else {
            throw RaftError(.transport, "certificate \(subject) has no extended key usage (clientAuth, serverAuth)")
        }
        return principal
    }

    /// Stricter than OpenSSL's own check: a certificate that claims to be an authority, although its key usage forbids
    /// signing others, is not accepted as a leaf either.
    func checkIsNoAuthority() throws(RaftError) {
        guard X509_check_ca(pointer) == 0, X509_get_extension_flags(pointer) & UInt32(EXFLAG_CA) == 0 else {
            throw RaftError(.transport, "certificate \(subject) is an authority's, which cannot be used as an identity")
        }
    }

    /// Nil unless the subject has exactly one.
    var commonName: String? {
        let name = X509_get_subject_name(pointer)
        let place = X509_NAME_get_index_by_NID(name, NID_commonName, -1)
        guard place >= 0, X509_NAME_get_index_by_NID(name, NID_commonName, place) < 0 else { return nil }
        var text: UnsafeMutablePointer<UInt8>?
        let count = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, place)))
        defer { CRYPTO_free(text, nil, 0) }
        return count < 0 ? nil : String(validating: UnsafeBufferPointer(start: text, count: Int(count)), as: UTF8.self)
    }

    /// An authority stays the same when its certificate is renewed.
    func hasSameKey(as other: X509Certificate) -> Bool {
        guard let key = X509_get0_pubkey(pointer), let otherKey = X509_get0_pubkey(other.pointer) else { return false }
        defer { ERR_clear_error() }
        return EVP_PKEY_eq(key, otherKey) == 1
    }

    /// Takes a reference to each certificate of a stack.
    static func all(in stack: OpaquePointer?) -> [X509Certificate] {
        guard let stack else { return [] }
        return (0..<max(0, OPENSSL_sk_num(stack))).compactMap { position in
            guard let pointer = OPENSSL_sk_value(stack, position).map({ OpaquePointer($0) }),
                X509_up_ref(pointer) == 1
            else { return nil }
            return X509Certificate(owning: pointer)
        }
    }

    var subject: String { Self.line(X509_get_subject_name(pointer)) }
    var issuer: String { Self.line(X509_get_issuer_name(pointer)) }

    /// XN_FLAG_RFC2253, a macro that Swift cannot import.
    private static let rfc2253: UInt = 0x111_0317

    static func line(_ name: OpaquePointer?) -> String {
        guard let sink = BIO_new(BIO_s_mem()) else { return "" }
        defer { BIO_free(sink) }
        // RFC 2253 escapes control characters, so a name cannot forge a log line.
        X509_NAME_print_ex(sink, name, 0, rfc2253)
        return drain(sink)
    }

    /// Returns the whole contents of a memory BIO as text.
    static func drain(_ bio: OpaquePointer) -> String {
        var bytes = [UInt8](repeating: 0, count: Int(BIO_ctrl_pending(bio)))
        let count = BIO_read(bio, &bytes, Int32(bytes.count))
        return String(decoding: bytes.prefix(max(0, Int(count))), as: UTF8.self)
    }

    /// Seconds since 1970.
    var notBefore: Int64 { Self.seconds(X509_get0_notBefore(pointer)) }
    var notAfter: Int64 { Self.seconds(X509_get0_notAfter(pointer)) }

    static func seconds(_ time: raft_asn1_time?) -> Int64 {
        var parts = tm()
        guard ASN1_TIME_to_tm(time, &parts) == 1 else { return 0 }
        return Int64(timegm(&parts))
    }

    /// Compares the validity period with the wall clock, as the handshake does: negative before it, 0 within it,
    /// positive after it.
    var validityNow: Int {
        if raft_compare_with_now(X509_get0_notBefore(pointer)) > 0 { return -1 }
        return raft_compare_with_now(X509_get0_notAfter(pointer)) < 0 ? 1 : 0
    }

    /// The SHA-256 hash of the certificate, in hex.
    var fingerprint: String {
        var digest = [UInt8](repeating: 0, count: 32)
        var count: UInt32 = 32
        X509_digest(pointer, EVP_sha256(), &digest, &count)
        return Self.hex(digest)
    }

    var serial: String { Self.hex(Self.octets(X509_get0_serialNumber(pointer))) }

    static func hex(_ bytes: some Sequence<UInt8>) -> String {
        // A revocation list may have a million serial numbers, so this makes no string for each byte.
        func digit(_ value: UInt8) -> UInt8 { value < 10 ? UInt8(ascii: "0") + value : UInt8(ascii: "a") + value - 10 }
        var text: [UInt8] = []
        text.reserveCapacity(2 * bytes.underestimatedCount)
        for byte in bytes {
            text.append(digit(byte >> 4))
            text.append(digit(byte & 15))
        }
        return String(decoding: text, as: UTF8.self)
    }

    var isCA: Bool { X509_check_ca(pointer) == 1 }

    var keyType: String {
        guard let key = X509_get0_pubkey(pointer) else { return "unknown" }
        let type = EVP_PKEY_get0_type_name(key).map { String(cString: $0) } ?? "unknown"
        var group = [CChar](repeating: 0, count: 64)
        var length = 0
        if EVP_PKEY_get_group_name(key, &group, group.count, &length) == 1 {
            let name = group.withUnsafeBufferPointer { String(cString: $0.baseAddress!) }
            return "\(type) \(name == "prime256v1" ? "P-256" : name)"
        }
        return "\(type) \(EVP_PKEY_get_bits(key)) bits"
    }

    /// Reads the certificates in a PEM file; at least one.
    static func read(_ path: String, _ kind: SecureFile.Kind) throws(RaftError) -> [X509Certificate] {
        try all(in: SecureFile.read(path, kind), path: path, kind)
    }

    /// The SHA-256 hash of the public key (SubjectPublicKeyInfo), in hex. It identifies an authority: names can be
    /// shared, and certificates are renewed.
    var keyHash: String {
        var bytes: UnsafeMutablePointer<UInt8>?
        let count = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(pointer), &bytes)
        defer { CRYPTO_free(bytes, nil, 0) }
        guard count > 0 else { return fingerprint }
        return Self.hex(SHA256.hash(Array(UnsafeBufferPointer(start: bytes, count: Int(count)))))
    }

    /// Unlike ``isCA``, this includes old roots without extensions.
    var canIssue: Bool { X509_check_ca(pointer) != 0 }

    var isSelfSigned: Bool { X509_self_signed(pointer, 0) == 1 }

    /// Whether the key usage has `keyCertSign` or `cRLSign`.
    var hasSigningUsage: Bool {
        let usage = X509_get_key_usage(pointer)
        return usage != .max && usage & UInt32(KU_KEY_CERT_SIGN | KU_CRL_SIGN) != 0
    }

    /// Whether another certificate issued this one, by name and signature.
    func isIssued(by other: X509Certificate) -> Bool {
        guard X509_NAME_cmp(X509_get_issuer_name(pointer), X509_get_subject_name(other.pointer)) == 0,
            !hasSameKey(as: other), let key = X509_get0_pubkey(other.pointer)
        else { return false }
        defer { ERR_clear_error() }
        return X509_verify(pointer, key) == 1
    }

    /// Returns the authorities that a chain file stands for: the lowest of each chain. Counting those above would
    /// admit every other intermediate under them.
    static func lowestAuthorities(in file: [X509Certificate]) -> [X509Certificate] {
        let all = file.filter(\.canIssue)
        let parents = all.filter { parent in all.contains { $0.isIssued(by: parent) } }
        // If a link is missing, any root may be the top of that chain.
        let hasGap = all.contains { !$0.isSelfSigned && !all.contains(where: $0.isIssued) }
        return all.filter { !parents.contains(where: $0.hasSameKey) && !(hasGap && $0.isSelfSigned) }
    }
}
