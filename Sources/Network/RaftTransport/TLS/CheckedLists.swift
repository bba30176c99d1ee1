internal import COpenSSL
internal import Raft

/// Remembers which revocation lists of one ``TrustStore`` OpenSSL has accepted. It would otherwise hash the whole list
/// for every certificate of every handshake.
final class CheckedLists: Sendable {
    /// Everything but the time that OpenSSL's result depends on.
    private struct Question: Hashable {
        let list: Int
        let issuer: String
        /// A list may cover only authorities, only leaves, or one distribution point.
        let isForAuthority: Bool
        let distributionPoints: [UInt8]
    }

    private static let maximumCount = 1024
    private let accepted = Locked<Set<Question>>([])

    /// OpenSSL's own check, which it hands out only through a context.
    private static let standardCheck: X509_STORE_CTX_check_crl_fn? = {
        guard let context = X509_STORE_CTX_new() else { return nil }
        defer { X509_STORE_CTX_free(context) }
        return X509_STORE_CTX_init(context, nil, nil, nil) == 1 ? X509_STORE_CTX_get_check_crl(context) : nil
    }()

    /// Returns 1 if the list is authentic and applies to the current certificate. OpenSSL then looks the serial up.
    func check(_ list: OpaquePointer?, in context: OpaquePointer?) -> Int32 {
        let question = Self.question(list, context)
        if let question, accepted.withLock({ $0.contains(question) }) { return 1 }
        guard Self.standardCheck?(context, list) == 1 else { return 0 }
        if let question {
            accepted.withLock {
                if $0.count >= Self.maximumCount { $0.removeAll() }
                $0.insert(question)
            }
        }
        return 1
    }

    /// Nil unless the list is current.
    private static func question(_ list: OpaquePointer?, _ context: OpaquePointer?) -> Question? {
        guard raft_compare_with_now(X509_CRL_get0_lastUpdate(list)) < 0,
            X509_CRL_get0_nextUpdate(list).map({ raft_compare_with_now($0) > 0 }) ?? true,
            let certificate = X509_STORE_CTX_get_current_cert(context),
            let issuer = X509_STORE_CTX_get0_current_issuer(context), X509_up_ref(issuer) == 1
        else { return nil }
        let points = X509_get_ext(certificate, X509_get_ext_by_NID(certificate, NID_crl_distribution_points, -1))
        return Question(
            list: Int(bitPattern: list), issuer: X509Certificate(owning: issuer).fingerprint,
            isForAuthority: X509_get_extension_flags(certificate) & UInt32(EXFLAG_CA) != 0,
            distributionPoints: points.map { Array(X509Certificate.octets(X509_EXTENSION_get_data($0))) } ?? [])
    }
}
