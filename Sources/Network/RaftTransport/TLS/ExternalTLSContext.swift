internal import COpenSSL
package import Raft

/// TLS to servers that are no members of a cluster of ours. Their certificates name hosts, and this side may have none.
///
/// Everything between nodes and their clients uses ``TLSContext``, which is stricter.
package final class ExternalTLSContext: @unchecked Sendable {
    // @unchecked: an SSL_CTX is not changed after `init`, and OpenSSL can create sessions from it on any thread.
    let pointer: OpaquePointer

    /// - Parameters: paths of PEM files.
    ///   - ca: the trusted authorities; nil for those of the operating system.
    ///   - certificate: this side's certificate with its intermediates and its key; nil for a server that needs none.
    ///   - protocolName: the protocol to ask for (ALPN).
    /// - Throws: ``RaftError/Code/transport``, naming the file and what is wrong with it.
    package init(
        ca: String?, certificate: (file: String, key: String)?, protocolName: String
    ) throws(RaftError) {
        OpenSSLLibrary.prepare()
        let authorities = try ca.map { path throws(RaftError) in
            try X509Certificate.all(in: SecureFile.read(path, .authority), path: path, .authority)
        }
        let own = try certificate.map { files throws(RaftError) in
            let chain = try X509Certificate.all(
                in: SecureFile.read(files.file, .certificate), path: files.file, .certificate)
            return (chain: chain, key: try PrivateKey(file: files.key))
        }
        ERR_clear_error()
        guard let context = SSL_CTX_new(TLS_client_method()) else {
            throw RaftError(.transport, "cannot set up TLS: \(OpenSSLErrors.take())")
        }
        pointer = context
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nil)
        SSL_CTX_ctrl(context, SSL_CTRL_MODE, Int(SSL_MODE_RELEASE_BUFFERS), nil)
        let name = [UInt8(protocolName.utf8.count)] + Array(protocolName.utf8)
        var isGood =
            SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, Int(TLS1_2_VERSION), nil) == 1
            && SSL_CTX_set_alpn_protos(context, name, UInt32(name.count)) == 0
        if let authorities {
            // An intermediate is trusted without its root.
            X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), UInt(X509_V_FLAG_PARTIAL_CHAIN))
            let store = SSL_CTX_get_cert_store(context)
            for authority in authorities { isGood = X509_STORE_add_cert(store, authority.pointer) == 1 && isGood }
        } else {
            isGood = SSL_CTX_set_default_verify_paths(context) == 1 && isGood
        }
        guard isGood else { throw RaftError(.transport, "cannot set up TLS: \(OpenSSLErrors.take())") }
        guard let own, let certificate else { return }
        isGood = SSL_CTX_use_certificate(context, own.chain[0].pointer) == 1
        for intermediate in own.chain.dropFirst() {
            isGood =
                isGood
                && SSL_CTX_ctrl(context, SSL_CTRL_CHAIN_CERT, 1, UnsafeMutableRawPointer(intermediate.pointer)) == 1
        }
        guard isGood, SSL_CTX_use_PrivateKey(context, own.key.pointer) == 1 else {
            throw RaftError(
                .transport,
                "key \(certificate.key) cannot be used with certificate \(certificate.file): \(OpenSSLErrors.take())")
        }
    }

    deinit { SSL_CTX_free(pointer) }
}
