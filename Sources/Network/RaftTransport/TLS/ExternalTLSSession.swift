internal import COpenSSL

/// A client's TLS session with a server that is identified by its host name or IP address.
final class ExternalTLSSession: TLSRecords, @unchecked Sendable {
    // @unchecked: as its superclass.
    private let host: String

    /// Fails if OpenSSL cannot compare the host with a certificate, or has no memory.
    init?(_ tls: ExternalTLSContext, to endpoint: Endpoint) {
        host = endpoint.host
        super.init(tls.pointer)
        SSL_set_connect_state(ssl)
        if endpoint.address != nil {
            guard X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host) == 1 else { return nil }
        } else {
            var name = Array(host.utf8CString)
            guard SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, Int(TLSEXT_NAMETYPE_host_name), &name) == 1,
                X509_VERIFY_PARAM_set1_host(SSL_get0_param(ssl), host, 0) == 1
            else { return nil }
        }
    }

    override func explain() -> TLSRefusal {
        let (errors, result) = (OpenSSLErrors.take(), SSL_get_verify_result(ssl))
        guard result != Int(X509_V_OK) else { return TLSRefusal(.tls, "the TLS connection failed: \(errors)") }
        let reason = String(cString: X509_verify_cert_error_string(result))
        return TLSRefusal(.certificate, "the certificate of \(host) is refused: \(reason)")
    }
}
