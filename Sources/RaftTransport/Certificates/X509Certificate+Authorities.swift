internal import COpenSSL
internal import Raft

extension X509Certificate {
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
