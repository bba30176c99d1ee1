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
    let identities: Identities
    let acceptsTLS12: Bool
    /// The state of the files before they were read.
    let stamps: [FileStamp?]
    /// The reason if a new revocation list revokes this side's own certificate. The list is used all the same, because
    /// the other certificates that it revokes must not stay valid.
    let ownRevocation: String?

    /// - Parameter old: the material to be replaced; nil for the first one.
    /// - Throws: ``RaftError/Code/transport``, naming the file, what is wrong with it, and what to do.
    init(_ files: TLSFiles, replacing old: TLSMaterial?) throws(RaftError) {
        stamps = files.all.map { FileStamp($0) }
        let chain = try X509Certificate.all(
            in: SecureFile.read(files.certificate, .certificate), path: files.certificate, .certificate)
        let authorities = try X509Certificate.all(in: SecureFile.read(files.ca, .authority), path: files.ca, .authority)
        let key = try PrivateKey(file: files.key)
        let leaf = chain[0]
        ERR_clear_error()
        guard X509_check_private_key(leaf.pointer, key.pointer) == 1 else {
            ERR_clear_error()
            throw RaftError(
                .transport,
                "key \(files.key) does not belong to certificate \(files.certificate); give the pair that was issued together"
            )
        }
        try Self.checkTime(leaf, files.certificate)
        let identities = try Identities(files.identities, trusted: authorities, isStrict: old == nil)
        let withoutLists = try TrustStore(authorities, lists: nil, files.revocation)
        self.identities = identities
        do throws(RaftError) {
            principal = try identities.identify(leaf) {
                withoutLists.issuers(of: leaf, chain: Array(chain.dropFirst()))
            }.principal
        } catch {
            throw RaftError(.transport, "certificate file \(files.certificate): \(error.message)")
        }
        if let old, old.principal != principal {
            throw RaftError(
                .transport,
                "certificate file \(files.certificate) now names \(principal), but this process runs as \(old.principal): an identity cannot change at run time; install a certificate for \(old.principal)"
            )
        }
        certificate = CertificateInfo(leaf)
        let lists = try Self.readLists(files, authorities)
        trust = try TrustStore(authorities, lists: lists, files.revocation)
        let refusal = trust.refusal(of: leaf, chain: Array(chain.dropFirst()), as: nil)
        if let refusal, refusal.isRevoked, old != nil {
            ownRevocation = "certificate file \(files.certificate): \(refusal.text)"
        } else if let refusal {
            throw RaftError(
                .transport,
                "CA file \(files.ca)\(files.crl.map { " with revocation lists \($0)" } ?? "") does not verify certificate \(files.certificate) of issuer \(leaf.issuer): \(refusal.text); give the CA that issued it"
            )
        } else {
            ownRevocation = nil
        }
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
        if let refusal = trust.refusal(of: connection.leaf, chain: connection.chain, as: connection.side) {
            return Expulsion(reason: refusal.text, isSudden: refusal.isRevoked)
        }
        do throws(RaftError) {
            let (now, _) = try identities.identify(connection.leaf) {
                trust.issuers(of: connection.leaf, chain: connection.chain)
            }
            return now == connection.principal ? nil : Expulsion(reason: "its identity is now \(now)", isSudden: true)
        } catch {
            return Expulsion(reason: error.message, isSudden: true)
        }
    }

    private static func checkTime(_ leaf: X509Certificate, _ file: String) throws(RaftError) {
        switch leaf.validityNow {
        case 0: break
        case ..<0:
            throw RaftError(
                .transport,
                "certificate \(file) is not valid yet (from \(UTC.text(leaf.notBefore)) on); check this machine's clock"
            )
        default:
            throw RaftError(
                .transport,
                "certificate \(file) expired (at \(UTC.text(leaf.notAfter))); issue a new one with `raft cert issue`")
        }
    }

    /// - Throws: when a list was not signed by its authority, or, with ``RevocationPolicy/failClosed``, when an
    ///   authority has no current list. Reporting this immediately is better than refusing every connection later.
    private static func readLists(
        _ files: TLSFiles, _ authorities: [X509Certificate]
    ) throws(RaftError) -> [RevocationList]? {
        guard let path = files.crl else { return nil }
        let all = try RevocationList.all(in: SecureFile.read(path, .list), path: path)
        var lists: [RevocationList] = []
        for list in all {
            let namesakes = authorities.filter { list.isNamed(after: $0) }
            func isSound(_ list: RevocationList) -> Bool { namesakes.contains { list.isSigned(by: $0) } }
            if namesakes.isEmpty || isSound(list) {
                lists.append(list)
            } else if !all.contains(where: isSound) {
                // If another list with this issuer name is valid, this one belongs to a former authority of the same
                // name that is no longer trusted, and is ignored.
                throw RaftError(
                    .transport,
                    "revocation list of \(list.issuer) in \(path) was not signed by the authority of that name in \(files.ca); fetch both files again"
                )
            }
        }
        guard files.revocation == .failClosed else { return lists }
        let now = UTC.now
        for authority in authorities where authority.isCA {
            let own = lists.filter { $0.isSigned(by: authority) }
            guard let newest = own.max(by: { $0.lastUpdate < $1.lastUpdate }) else {
                throw RaftError(
                    .transport,
                    "\(path) holds no revocation list of authority \(authority.subject) (SHA-256 \(authority.fingerprint)), which is in \(files.ca); create one with `raft cert revoke`, or accept its absence with the policy \(RevocationPolicy.failOpen.rawValue)"
                )
            }
            if let end = newest.nextUpdate, end <= now {
                throw RaftError(
                    .transport,
                    "the revocation list of authority \(authority.subject) in \(path) is past its next update (\(UTC.text(end))); renew it with `raft cert revoke`, or accept an outdated list with the policy \(RevocationPolicy.failOpen.rawValue)"
                )
            }
        }
        return lists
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
