internal import COpenSSL
internal import Raft

/// The certificate, key and trusted authorities that were loaded together. They are checked as a whole before use, and
/// are replaced, never changed.
final class TLSMaterial: @unchecked Sendable {
    // @unchecked: an SSL_CTX is not changed after `init`, and OpenSSL can create sessions from it on any thread.
    let serverContext: OpaquePointer
    let clientContext: OpaquePointer
    let principal: Principal
    let certificate: CertificateInfo
    let trust: TrustStore
    /// Checks open connections. They outlast an overdue list, so loading another file meanwhile must not end them.
    private let trustWhileOpen: TrustStore
    let identities: Identities
    let acceptsTLS12: Bool
    let contents: TLSContents
    /// This side's verified chain, from its certificate to the highest authority.
    let chain: [X509Certificate]
    /// The reason if a new revocation list revokes this side's own certificate. The list is used all the same, because
    /// the other certificates that it revokes must not stay valid.
    let ownRevocation: String?

    /// - Throws: ``RaftError/Code/transport`` if there is no identity, or OpenSSL cannot use the certificate.
    init(_ files: TLSFiles, _ checked: TLSCheck) throws(RaftError) {
        guard let principal = checked.principal, let pair = checked.contents.pair else {
            throw RaftError(problems: checked.problems.map(\.text))
        }
        let (chain, key) = (pair.chain, pair.key)
        self.principal = principal
        self.chain = [chain[0]] + checked.issuers
        contents = checked.contents
        certificate = CertificateInfo(chain[0])
        trust = checked.trust
        trustWhileOpen =
            checked.problems.isEmpty ? trust : try TrustStore(trust.authorities, lists: trust.lists, .failOpen)
        identities = checked.identities
        ownRevocation = checked.ownRevocation
        acceptsTLS12 = files.acceptsTLS12
        let server = try Self.makeContext(
            TLS_server_method(), chain: chain, key: key, trust, oldest: acceptsTLS12 ? TLS1_2_VERSION : TLS1_3_VERSION)
        do throws(RaftError) {
            clientContext = try Self.makeContext(
                TLS_client_method(), chain: chain, key: key, trust, oldest: TLS1_3_VERSION)
        } catch {
            SSL_CTX_free(server)
            throw error
        }
        serverContext = server
        SSL_CTX_set_alpn_select_cb(serverContext, TLSSession.selectProtocol, nil)
    }

    deinit {
        SSL_CTX_free(serverContext)
        SSL_CTX_free(clientContext)
    }

    /// Returns the reason to close an open connection; nil if it may stay open.
    func expulsion(of connection: LiveConnection) -> Expulsion? {
        let (refusal, issuers) = trustWhileOpen.verify(
            connection.leaf, chain: connection.chain, as: connection.side, ignoresTime: false)
        if let refusal { return Expulsion(reason: refusal.text, isSudden: refusal.isRevoked) }
        do throws(RaftError) {
            let (now, _) = try identities.identify(connection.leaf) { issuers }
            return now == connection.principal ? nil : Expulsion(reason: "its identity is now \(now)", isSudden: true)
        } catch {
            return Expulsion(reason: error.message, isSudden: true)
        }
    }

    /// Returns why a member must not go from an earlier certificate to this one; nil if it may.
    ///
    /// Without scopes, what an authority may issue depends on the member's own certificate. So members with the earlier and
    /// with the new one could refuse each other.
    ///
    /// - Parameter earlier: that certificate, followed by its intermediates.
    func objection(toReplacing earlier: [X509Certificate], _ files: TLSFiles) -> String? {
        guard principal.role == .peer, let path = files.identities?.path, let leaf = earlier.first else { return nil }
        let (refusal, issuers) = trustWhileOpen.verify(
            leaf, chain: Array(earlier.dropFirst()), as: nil, ignoresTime: false)
        func admits(_ identities: Identities) -> Bool { (try? identities.identify(leaf) { issuers }) != nil }
        guard refusal == nil, !admits(identities), admits(Identities(files, contents, member: issuers)) else {
            return nil
        }
        return
            "with certificate \(files.certificate) of \(certificate.issuer), this member would refuse the members and clients of \(leaf.issuer); first give both authorities a line with issues= in \(path)"
    }

    // Options that OpenSSL defines with a macro that Swift cannot import (SSL_OP_BIT).
    private static let sessionCacheOff = 0
    private static let optionNoTicket: UInt64 = 1 << 14
    private static let optionNoCompression: UInt64 = 1 << 17
    private static let optionServerPreference: UInt64 = 1 << 22
    private static let optionNoRenegotiation: UInt64 = 1 << 30

    /// The cipher suites for TLS 1.2, where it is allowed. Weaker ones that etcd allowed led to GHSA-5x4g-q5rc-36jp.
    private static let oldSuites = [
        "ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-ECDSA-AES256-GCM-SHA384",
        "ECDHE-RSA-AES256-GCM-SHA384", "ECDHE-ECDSA-CHACHA20-POLY1305", "ECDHE-RSA-CHACHA20-POLY1305",
    ].joined(separator: ":")

    private static func makeContext(
        _ method: OpaquePointer?, chain: [X509Certificate], key: PrivateKey, _ trust: TrustStore, oldest: Int32
    ) throws(RaftError) -> OpaquePointer {
        ERR_clear_error()
        guard let context = SSL_CTX_new(method) else {
            throw RaftError(.transport, "cannot set up TLS: \(OpenSSLErrors.take())")
        }
        trust.apply(to: context)
        SSL_CTX_set_options(
            context, optionNoTicket | optionNoCompression | optionServerPreference | optionNoRenegotiation)
        SSL_CTX_ctrl(context, SSL_CTRL_SET_SESS_CACHE_MODE, sessionCacheOff, nil)
        SSL_CTX_ctrl(context, SSL_CTRL_MODE, Int(SSL_MODE_NO_AUTO_CHAIN) | Int(SSL_MODE_RELEASE_BUFFERS), nil)
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, TLSSession.judgeCertificate)
        var isGood =
            SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, Int(oldest), nil) == 1
            && SSL_CTX_ctrl(context, SSL_CTRL_SET_MAX_PROTO_VERSION, Int(TLS1_3_VERSION), nil) == 1
            && SSL_CTX_set_ciphersuites(
                context, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256") == 1
            && SSL_CTX_set_cipher_list(context, oldSuites) == 1
            && SSL_CTX_set_num_tickets(context, 0) == 1
            && SSL_CTX_set_max_early_data(context, 0) == 1
            && SSL_CTX_use_certificate(context, chain[0].pointer) == 1
            && SSL_CTX_use_PrivateKey(context, key.pointer) == 1
        for certificate in chain.dropFirst() {
            isGood =
                isGood
                && SSL_CTX_ctrl(
                    context, SSL_CTRL_CHAIN_CERT, 1,
                    UnsafeMutableRawPointer(certificate.pointer)) == 1
        }
        guard isGood else {
            SSL_CTX_free(context)
            throw RaftError(.transport, "cannot set up TLS with this certificate: \(OpenSSLErrors.take())")
        }
        return context
    }
}
