internal import COpenSSL

/// The initialization of OpenSSL in this process.
enum OpenSSLLibrary {
    /// Prevents OpenSSL from cleaning up when the process exits. Must be called before any other OpenSSL function,
    /// except those that only read errors. Further calls do nothing.
    ///
    /// OpenSSL's exit handler frees memory that every connection uses, and assumes that all threads have ended
    /// (openssl/openssl#6214). The threads of SwiftNIO have not, so a program that exits during a handshake would
    /// crash. The operating system reclaims the memory in any case.
    static func prepare() { _ = isPrepared }

    private static let isPrepared = OPENSSL_init_crypto(UInt64(OPENSSL_INIT_NO_ATEXIT), nil) == 1
}
