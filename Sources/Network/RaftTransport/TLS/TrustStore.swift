internal import COpenSSL
internal import Raft

/// The trusted authorities and their revocation lists. Checks certificates with OpenSSL's own rules.
///
/// Handshakes and open connections are checked with the same store, flags and policy.
///
/// A chain ends at the highest authority that the CA file has for it, which need not be a root.
final class TrustStore: @unchecked Sendable {
    // @unchecked: nothing is added after `init`, and OpenSSL's caches inside the store have their own locks.

    /// The side of a connection on which a certificate is used.
    enum Side {
        case client, server
        fileprivate var name: String { self == .client ? "ssl_client" : "ssl_server" }
    }

    /// The reason why a certificate is refused.
    struct Refusal {
        let code: Int32
        let text: String
        /// The issuer of the certificate at fault.
        var issuer = ""
        var rule: RefusalRule {
            if isOfTime { return .time }
            return isRevoked || TrustStore.isMissingList(code) ? .revocation : .certificate
        }
        var isRevoked: Bool { code == X509_V_ERR_CERT_REVOKED }
        var isOfTime: Bool { code == X509_V_ERR_CERT_HAS_EXPIRED || code == X509_V_ERR_CERT_NOT_YET_VALID }
    }

    /// The maximum number of intermediates between a leaf and its authority.
    static let maximumDepth: Int32 = 3
    /// OpenSSL's security level 2: at least 112 bits, which excludes RSA keys below 2048 bits, MD5 and SHA-1.
    static let securityLevel: Int32 = 2

    let store: OpaquePointer
    let authorities: [X509Certificate]
    /// The revocation lists; nil when revocation is not checked.
    let lists: [RevocationList]?
    private let policy: RevocationPolicy
    /// The authorities whose issuer is in the CA file too. They only complete chains. In the store they would end a
    /// chain, and escape their issuer's revocation list and constraints.
    private let links: [X509Certificate]
    private let checkedLists = CheckedLists()

    init(_ authorities: [X509Certificate], lists: [RevocationList]?, _ policy: RevocationPolicy) throws(RaftError) {
        guard let store = X509_STORE_new() else { throw RaftError(.transport, "out of memory for authorities") }
        self.store = store
        self.authorities = authorities
        self.lists = lists
        self.policy = policy
        var links: [X509Certificate] = []
        for authority in authorities where authority.canIssue || authority.isSelfSigned {
            if !authority.isSelfSigned, authorities.contains(where: authority.isIssued) {
                links.append(authority)
            } else {
                X509_STORE_add_cert(store, authority.pointer)
            }
        }
        self.links = links
        X509_STORE_set_ex_data(store, 0, Unmanaged.passUnretained(self).toOpaque())
        X509_STORE_set_check_crl(store) { context, list in
            if TrustStore.isAtIntermediateAnchor(context) { return 1 }
            return TrustStore.of(context)?.checkedLists.check(list, in: context) ?? 0
        }
        for list in lists ?? [] { X509_STORE_add_crl(store, list.pointer) }
        ERR_clear_error()
    }

    deinit { X509_STORE_free(store) }

    /// Sessions keep their material, so the trust store outlives every verification.
    private static func of(_ context: OpaquePointer?) -> TrustStore? {
        X509_STORE_get_ex_data(X509_STORE_CTX_get0_store(context), 0).map {
            Unmanaged<TrustStore>.fromOpaque($0).takeUnretainedValue()
        }
    }

    private func configure(_ parameters: OpaquePointer?) {
        X509_VERIFY_PARAM_set_depth(parameters, Self.maximumDepth)
        X509_VERIFY_PARAM_set_auth_level(parameters, Self.securityLevel)
        X509_VERIFY_PARAM_set_flags(parameters, UInt(X509_V_FLAG_PARTIAL_CHAIN))
        guard lists != nil else { return }
        X509_VERIFY_PARAM_set_flags(parameters, UInt(X509_V_FLAG_CRL_CHECK) | UInt(X509_V_FLAG_CRL_CHECK_ALL))
    }

    /// Makes handshakes of `context` use this store.
    func apply(to context: OpaquePointer) {
        SSL_CTX_set1_cert_store(context, store)
        SSL_CTX_set_verify_depth(context, Self.maximumDepth)
        SSL_CTX_set_security_level(context, Self.securityLevel)
        configure(SSL_CTX_get0_param(context))
        SSL_CTX_set_cert_verify_callback(context, { context, _ in TrustStore.of(context)?.run(context) ?? 0 }, nil)
    }

    /// Verifies a chain, preferring the CA file's intermediates to the presented ones. Returns 1 if it is valid.
    private func run(_ context: OpaquePointer?) -> Int32 {
        let presented = X509_STORE_CTX_get0_untrusted(context)
        guard let all = OPENSSL_sk_dup(presented) else { return 0 }
        for link in links.reversed() { OPENSSL_sk_unshift(all, UnsafeRawPointer(link.pointer)) }
        X509_STORE_CTX_set0_untrusted(context, all)
        defer {
            X509_STORE_CTX_set0_untrusted(context, presented)
            OPENSSL_sk_free(all)
        }
        return X509_verify_cert(context) == 1 ? 1 : 0
    }

    /// Clears the current error if it only means that a revocation list is missing or outdated, and none is required.
    func forgivesError(of context: OpaquePointer?) -> Bool {
        guard Self.isMissingList(X509_STORE_CTX_get_error(context)),
            policy == .failOpen || Self.isAtIntermediateAnchor(context)
        else { return false }
        X509_STORE_CTX_set_error(context, X509_V_OK)
        return true
    }

    /// The issuer of such a certificate is unknown, so no list about it can be verified.
    private static func isAtIntermediateAnchor(_ context: OpaquePointer?) -> Bool {
        let (chain, depth) = (X509_STORE_CTX_get0_chain(context), X509_STORE_CTX_get_error_depth(context))
        return depth > 0 && depth == OPENSSL_sk_num(chain) - 1
            && X509_self_signed(OpaquePointer(OPENSSL_sk_value(chain, depth)), 0) == 0
    }

    private static func isMissingList(_ code: Int32) -> Bool {
        code == X509_V_ERR_UNABLE_TO_GET_CRL || code == X509_V_ERR_CRL_HAS_EXPIRED
    }

    /// Returns the reason to refuse a certificate; nil if it is valid.
    ///
    /// - Parameters:
    ///   - chain: certificates that may lead to an authority.
    ///   - side: the side on which the certificate is used; nil for any.
    ///   - ignoresTime: whether to ignore expiry and start times.
    func refusal(
        of leaf: X509Certificate, chain: [X509Certificate], as side: Side?, ignoresTime: Bool = false
    ) -> Refusal? {
        verify(leaf, chain: chain, as: side, ignoresTime: ignoresTime).refusal
    }

    /// Returns the certificates above one, up to its authority; none if it is refused.
    func issuers(of leaf: X509Certificate, chain: [X509Certificate]) -> [X509Certificate] {
        verify(leaf, chain: chain, as: nil, ignoresTime: true).issuers
    }

    func verify(
        _ leaf: X509Certificate, chain: [X509Certificate], as side: Side?, ignoresTime: Bool
    ) -> (refusal: Refusal?, issuers: [X509Certificate]) {
        let untrusted = OPENSSL_sk_new_null()
        defer { OPENSSL_sk_free(untrusted) }
        for certificate in chain { OPENSSL_sk_push(untrusted, UnsafeRawPointer(certificate.pointer)) }
        let context = X509_STORE_CTX_new()
        defer { X509_STORE_CTX_free(context) }
        guard X509_STORE_CTX_init(context, store, leaf.pointer, untrusted) == 1 else {
            return (Refusal(code: X509_V_ERR_OUT_OF_MEM, text: "out of memory"), [])
        }
        if let side { X509_STORE_CTX_set_default(context, side.name) }
        configure(X509_STORE_CTX_get0_param(context))
        if ignoresTime {
            X509_VERIFY_PARAM_set_flags(X509_STORE_CTX_get0_param(context), UInt(X509_V_FLAG_NO_CHECK_TIME))
        }
        X509_STORE_CTX_set_verify_cb(context) { isGood, context in
            isGood == 0 && TrustStore.of(context)?.forgivesError(of: context) == true ? 1 : isGood
        }
        ERR_clear_error()
        defer { ERR_clear_error() }
        return withExtendedLifetime((self, chain)) {
            if run(context) == 1 {
                return (nil, Array(X509Certificate.all(in: X509_STORE_CTX_get0_chain(context)).dropFirst()))
            }
            var culprit = leaf
            if let current = X509_STORE_CTX_get_current_cert(context), X509_up_ref(current) == 1 {
                culprit = X509Certificate(owning: current)
            }
            return (Self.explain(X509_STORE_CTX_get_error(context), culprit), [])
        }
    }

    static func revocation(of certificate: X509Certificate) -> Refusal { explain(X509_V_ERR_CERT_REVOKED, certificate) }

    /// Describes an OpenSSL error, the certificate it concerns, and what to do.
    static func explain(_ code: Int32, _ certificate: X509Certificate) -> Refusal {
        let reason = String(cString: X509_verify_cert_error_string(Int(code)))
        let advice: String? =
            switch code {
            case X509_V_ERR_CERT_HAS_EXPIRED:
                "it expired at \(UTC.text(certificate.notAfter)); issue a new one, or check the clocks"
            case X509_V_ERR_CERT_NOT_YET_VALID:
                "it is valid from \(UTC.text(certificate.notBefore)) on; check the clocks"
            case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY, X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT,
                X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN, X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE,
                X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
                "none of the authorities in the CA file issued it"
            case X509_V_ERR_CERT_SIGNATURE_FAILURE: "an authority of that name is in the CA file, with another key"
            case X509_V_ERR_CERT_REVOKED: "its authority has revoked it; issue a new one"
            case X509_V_ERR_UNABLE_TO_GET_CRL:
                "there is no revocation list of its authority; create one with `raft cert revoke`"
            case X509_V_ERR_CRL_HAS_EXPIRED:
                "its authority's revocation list is past its next update; renew it with `raft cert revoke`"
            case X509_V_ERR_INVALID_PURPOSE:
                "a node's certificate needs the extended key usages clientAuth and serverAuth, any other needs clientAuth; a key usage must include digitalSignature"
            case X509_V_ERR_EE_KEY_TOO_SMALL, X509_V_ERR_CA_KEY_TOO_SMALL, X509_V_ERR_CA_MD_TOO_WEAK:
                "the key must have at least 2048 bits (RSA) or 224 bits (elliptic curve), and the signature must use SHA-256 or better"
            default: nil
            }
        let shown =
            "certificate \(certificate.subject) (issuer \(certificate.issuer), serial \(certificate.serial), SHA-256 \(certificate.fingerprint))"
        return Refusal(
            code: code, text: "\(shown): \(reason)" + (advice.map { ": \($0)" } ?? ""), issuer: certificate.issuer)
    }
}
