internal import COpenSSL
internal import Raft

/// A TLS session within a cluster: both sides have an identity, and agree on a purpose.
final class TLSSession: TLSRecords, @unchecked Sendable {
    // @unchecked: as its superclass.
    private let policy: TLSPolicy
    private let isServer: Bool
    private let context: TLSContext
    /// The material that the handshake is checked with, even if the context has been reloaded since.
    private let material: TLSMaterial
    /// The protocol that the client asked for; on the server, the one that was selected.
    private(set) var applicationProtocol: ApplicationProtocol?
    /// The purpose of the connection; nil if the protocol is not ours.
    var purpose: Purpose? { applicationProtocol?.purpose }
    /// The other side's identity; set during the handshake, once its certificate is verified.
    private(set) var principal: Principal?
    /// Whether the client named no protocol (ALPN), and `applicationProtocol` is the default for such clients.
    private var isProtocolImplied = false
    /// The reason if this module's own checks refused the other side.
    private var refusal: TLSRefusal?

    /// - Parameters:
    ///   - purpose: the purpose that a client asks for; nil creates a server session.
    ///   - maximumRecordsPerKey: how many records are encrypted before TLS 1.3 switches to a new key.
    init?(
        _ context: TLSContext, purpose: Purpose?, policy: TLSPolicy,
        maximumRecordsPerKey: Int = TLSSession.maximumRecordsPerKey
    ) {
        isServer = purpose == nil
        self.policy = policy
        applicationProtocol = purpose.map { ApplicationProtocol($0) }
        self.context = context
        material = context.current
        super.init(
            isServer ? material.serverContext : material.clientContext, maximumRecordsPerKey: maximumRecordsPerKey)
        // Unretained: the callbacks below run only inside calls that this object makes.
        SSL_set_ex_data(ssl, 0, Unmanaged.passUnretained(self).toOpaque())
        if let purpose {
            SSL_set_connect_state(ssl)
            let name = Array(purpose.rawValue.utf8)
            let offered = [UInt8(name.count)] + name
            guard SSL_set_alpn_protos(ssl, offered, UInt32(offered.count)) == 0 else { return nil }
        } else {
            SSL_set_accept_state(ssl)
        }
    }

    // MARK: Handshake

    override func handshake() -> HandshakeStep {
        let step = super.handshake()
        guard case .done = step else { return step }
        // The callbacks have already checked all of this. Checking again makes sure that no connection opens without it.
        guard principal != nil, let applicationProtocol, isProtocolImplied || applicationProtocol == selected,
            Self.allows(ssl, applicationProtocol, material)
        else {
            return .failed(TLSRefusal(.identity, "the other side completed a handshake without purpose or identity"))
        }
        return .done
    }

    /// Whether the negotiated TLS version is allowed for a protocol.
    private static func allows(_ ssl: OpaquePointer, _ chosen: ApplicationProtocol, _ material: TLSMaterial) -> Bool {
        switch SSL_version(ssl) {
        case TLS1_3_VERSION: true
        case TLS1_2_VERSION: material.acceptsTLS12 && !chosen.isBetweenMembers
        default: false
        }
    }

    // MARK: Registration for later checks

    /// Registers the connection, so that it is checked again whenever the context's files are reloaded.
    ///
    /// - Parameter drop: closes the connection; called from any thread.
    /// - Returns: a function to call when the connection ends; or the reason to refuse it, if newer files than those of
    ///   the handshake no longer accept it.
    func enrol(drop: @escaping @Sendable (Expulsion) -> Void) -> Enrolment {
        guard let principal, let peer = SSL_get1_peer_certificate(ssl) else { return .refused("no identity") }
        let leaf = X509Certificate(owning: peer)
        let verified = X509Certificate.all(in: SSL_get0_verified_chain(ssl))
        let connection = LiveConnection(
            principal, leaf: leaf, chain: X509Certificate.all(in: SSL_get_peer_cert_chain(ssl)), verified: verified,
            as: isServer ? .client : .server, validUntil: verified.map(\.notAfter).min() ?? leaf.notAfter, drop: drop)
        context.live.add(connection)
        // Register the connection before checking it, so that a reload between the two steps checks it as well.
        let newest = context.current
        let expulsion = newest === material ? nil : newest.expulsion(of: connection)
        if let reason = expulsion?.reason ?? context.revocations.withLock({ $0.refusal(of: verified) })?.text {
            context.live.remove(connection)
            return .refused(reason)
        }
        if isServer { context.recentCertificates.withLock { $0.insert(ChainLink.all(in: verified)) } }
        return .standing(connection) { [context] in context.live.remove(connection) }
    }

    /// The earliest expiry in the chain that this side has presented.
    var ownValidUntil: Int64 { material.chain.map(\.notAfter).min() ?? material.certificate.notAfter }

    enum Enrolment {
        case standing(LiveConnection, () -> Void)
        case refused(String)
    }

    override func explain() -> TLSRefusal {
        let found = super.explain()  // Also empties the queue of errors.
        return refusal ?? found
    }

    private var selected: ApplicationProtocol? {
        var name: UnsafePointer<UInt8>?
        var count: UInt32 = 0
        SSL_get0_alpn_selected(ssl, &name, &count)
        guard count > 0 else { return nil }
        return ApplicationProtocol(
            name: String(decoding: UnsafeBufferPointer(start: name, count: Int(count)), as: UTF8.self))
    }

    private static func of(_ ssl: OpaquePointer?) -> TLSSession? {
        SSL_get_ex_data(ssl, 0).map { Unmanaged<TLSSession>.fromOpaque($0).takeUnretainedValue() }
    }

    /// The server's ALPN callback. Sends a fatal alert if none of the offered protocols is served.
    static let selectProtocol: SSL_CTX_alpn_select_cb_func = { ssl, out, outCount, offered, offeredCount, _ in
        guard let ssl, let session = TLSSession.of(ssl), let offered, let out, let outCount else {
            return SSL_TLSEXT_ERR_ALERT_FATAL
        }
        guard let (chosen, name) = session.choose(UnsafeBufferPointer(start: offered, count: Int(offeredCount))) else {
            session.refusal = TLSRefusal(.protocol, "the client offered no protocol (ALPN) that is served here")
            return SSL_TLSEXT_ERR_ALERT_FATAL
        }
        guard allows(ssl, chosen, session.material) else {
            session.refusal = TLSRefusal(
                .tls, "TLS older than 1.3 is not allowed for \(chosen.name), which members use")
            return SSL_TLSEXT_ERR_ALERT_FATAL
        }
        session.applicationProtocol = chosen
        out.pointee = name.baseAddress
        outCount.pointee = UInt8(name.count)
        return SSL_TLSEXT_ERR_OK
    }

    /// Chooses HTTP/2 if it is served, and otherwise the client's first protocol that is. Go's gRPC appends `h2` to the
    /// protocols that a program has named, and then speaks nothing else. The choice is the server's (RFC 7301 §3.2).
    private func choose(_ offered: UnsafeBufferPointer<UInt8>) -> (ApplicationProtocol, UnsafeBufferPointer<UInt8>)? {
        var first: (ApplicationProtocol, UnsafeBufferPointer<UInt8>)?
        var rest = offered[...]
        while let count = rest.popFirst().map(Int.init), count > 0, count <= rest.count {
            let name = UnsafeBufferPointer(rebasing: rest.prefix(count))
            rest = rest.dropFirst(count)
            let candidate = ApplicationProtocol(name: String(decoding: name, as: UTF8.self))
            guard first == nil || candidate == .http2, policy.serves(candidate) else { continue }
            if candidate == .http2 { return (candidate, name) }
            first = (candidate, name)
        }
        return first
    }

    /// The verification callback for each certificate: applies OpenSSL's result first, then this module's own checks of
    /// the leaf. A refusal is sent as an alert in the handshake.
    static let judgeCertificate: @convention(c) (Int32, OpaquePointer?) -> Int32 = { isGood, context in
        let ssl = X509_STORE_CTX_get_ex_data(context, SSL_get_ex_data_X509_STORE_CTX_idx())
        guard let session = TLSSession.of(ssl.map { OpaquePointer($0) }),
            let current = X509_STORE_CTX_get_current_cert(context), X509_up_ref(current) == 1
        else { return 0 }
        let certificate = X509Certificate(owning: current)
        let depth = X509_STORE_CTX_get_error_depth(context)
        guard isGood == 1 else {
            let code = X509_STORE_CTX_get_error(context)
            if session.material.trust.forgivesError(of: context) { return 1 }
            let refusal = TrustStore.explain(code, certificate)
            session.refusal = TLSRefusal(refusal)
            return 0
        }
        guard depth == 0 else { return 1 }
        if let refusal = session.judge(certificate, X509_STORE_CTX_get0_chain(context)) {
            session.refusal = refusal
            // The error chooses the alert, which is all that the other side learns.
            X509_STORE_CTX_set_error(
                context, refusal.rule == .revocation ? X509_V_ERR_CERT_REVOKED : X509_V_ERR_APPLICATION_VERIFICATION)
            return 0
        }
        return 1
    }

    /// - Parameter chain: the verified chain, which begins with the certificate.
    private func judge(_ certificate: X509Certificate, _ chain: OpaquePointer?) -> TLSRefusal? {
        if isServer, applicationProtocol == nil, let implied = policy.defaultProtocol() {
            // OpenSSL calls `selectProtocol` only if the client offers protocols.
            applicationProtocol = implied
            isProtocolImplied = true
        }
        guard let applicationProtocol, !isServer || isProtocolImplied || selected == applicationProtocol else {
            return TLSRefusal(.protocol, "the client named no protocol (ALPN)")
        }
        let verified = X509Certificate.all(in: chain)
        if let refusal = context.revocations.withLock({ $0.refusal(of: verified) }) {
            return TLSRefusal(refusal)
        }
        do throws(RaftError) {
            let principal = try material.identities.identify(certificate) { Array(verified.dropFirst()) }.principal
            if let refusal = policy.judge(principal, applicationProtocol) { return refusal }
            self.principal = principal
            return nil
        } catch {
            return TLSRefusal(.identity, error.message)
        }
    }
}
