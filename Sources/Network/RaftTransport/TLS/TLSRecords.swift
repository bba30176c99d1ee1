internal import COpenSSL
internal import NIOCore

/// A TLS session that reads from and writes to memory, without a socket.
/// Subclasses decide whom it accepts.
///
/// Used by one event loop at a time. A server's session may move to another loop after the handshake.
class TLSRecords: @unchecked Sendable {
    // @unchecked: see above; the old loop never uses the session after handing it over.

    enum HandshakeStep {
        case needsInput
        case done
        case failed(TLSRefusal)
    }
    enum ReadResult: Equatable {
        case bytes
        /// Bytes, after which nothing can be read until more is received.
        case allBytes
        case needsInput
        /// The other side has signalled that it sends nothing more.
        case closeNotify
        case failed(TLSRefusal)
    }

    let ssl: OpaquePointer
    private let buffers = TLSBuffers()
    private let maximumRecordsPerKey: Int
    /// The number of records encrypted with the current key.
    private var recordCount = 0
    /// How often the encryption key was replaced.
    private(set) var keyUpdateCount = 0

    /// An AES-GCM key is safe for 2^24.5 full-size records (RFC 8446 §5.5). OpenSSL does not replace it automatically,
    /// and connections between members last for months.
    static let maximumRecordsPerKey = 1 << 23
    static let maximumRecordBytes = 16_384
    /// What encryption adds to a record: 22 bytes in TLS 1.3, and 29 in TLS 1.2.
    private static let recordOverhead = 32

    /// - Parameter context: an `SSL_CTX`.
    init?(_ context: OpaquePointer, maximumRecordsPerKey: Int = TLSRecords.maximumRecordsPerKey) {
        self.maximumRecordsPerKey = maximumRecordsPerKey
        guard let ssl = SSL_new(context) else { return nil }
        guard let bio = buffers.makeBIO() else {
            SSL_free(ssl)
            return nil
        }
        self.ssl = ssl
        SSL_set_bio(ssl, bio, bio)  // takes ownership
    }

    deinit { SSL_free(ssl) }

    // MARK: Bytes

    /// Adds bytes received from the network.
    final func feed(_ bytes: ByteBuffer) { buffers.addInput(bytes) }

    /// The number of received bytes that are not decrypted yet.
    final var pendingInput: Int { buffers.inputCount }

    final var hasOutput: Bool { buffers.hasOutput }

    /// Removes and returns all bytes to be sent.
    final func takeOutput() -> ByteBuffer { buffers.takeOutput() }

    /// Clearing an empty queue of errors costs several times as much as looking at it.
    private func clearErrors() { if ERR_peek_error() != 0 { ERR_clear_error() } }

    /// Decrypts as much as fits into the free space of `buffer`.
    final func read(into buffer: inout ByteBuffer) -> ReadResult {
        var result = ReadResult.needsInput
        var isFirst = true
        while buffer.writableBytes > 0 {
            clearErrors()
            var code: Int32 = 0
            buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: 0) { room in
                code = SSL_read(ssl, room.baseAddress, Int32(clamping: room.count))
                return max(0, Int(code))
            }
            if code > 0 {
                result = .bytes
                isFirst = false
                // Trying once more would cost OpenSSL a new buffer of 16 KiB.
                if pendingInput == 0, SSL_has_pending(ssl) == 0 { return .allBytes }
                continue
            }
            switch SSL_get_error(ssl, code) {
            case SSL_ERROR_WANT_READ, SSL_ERROR_WANT_WRITE: return result
            // Return the bytes before the close notification first; the next read reports it again.
            case SSL_ERROR_ZERO_RETURN: return isFirst ? .closeNotify : result
            default: return .failed(explain())
            }
        }
        return result
    }

    /// Encrypts bytes and adds them to the output.
    final func write(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard !bytes.isEmpty else { return true }
        clearErrors()
        let count = (bytes.count + Self.maximumRecordBytes - 1) / Self.maximumRecordBytes
        buffers.reserveOutput(bytes.count + count * Self.recordOverhead)
        recordCount += count
        if recordCount > maximumRecordsPerKey { updateKey() }
        return SSL_write(ssl, bytes.baseAddress, Int32(bytes.count)) == Int32(bytes.count)
    }

    /// Switches to a new encryption key for all further records. TLS 1.2 does not support this.
    private func updateKey() {
        recordCount = 0
        guard SSL_version(ssl) == TLS1_3_VERSION, SSL_key_update(ssl, SSL_KEY_UPDATE_NOT_REQUESTED) == 1 else {
            return ERR_clear_error()
        }
        keyUpdateCount += 1
    }

    /// Adds the close notification to the output.
    final func shutdown() {
        ERR_clear_error()
        SSL_shutdown(ssl)
        ERR_clear_error()
    }

    // MARK: Handshake

    func handshake() -> HandshakeStep {
        ERR_clear_error()
        let code = SSL_do_handshake(ssl)
        if code == 1 { return .done }
        switch SSL_get_error(ssl, code) {
        case SSL_ERROR_WANT_READ, SSL_ERROR_WANT_WRITE: return .needsInput
        default: return .failed(explain())
        }
    }

    func explain() -> TLSRefusal {
        let (reason, codes) = OpenSSLErrors.takeWithCodes()
        // OpenSSL reports a missing certificate without calling the verification callback.
        let isMissing = codes.contains(SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
        var found = TLSRefusal(isMissing ? .certificate : .tls, reason)
        found.isAlert = codes.contains { $0 >= SSL_AD_REASON_OFFSET && $0 < SSL_AD_REASON_OFFSET + 256 }
        found.isRevocation = codes.contains(SSL_AD_REASON_OFFSET + SSL_AD_CERTIFICATE_REVOKED)
        return found
    }
}
