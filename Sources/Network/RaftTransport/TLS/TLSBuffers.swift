internal import COpenSSL
internal import NIOCore

/// The ciphertext that a session has received and not read yet, and that which it has written and not sent yet.
///
/// OpenSSL uses them through a BIO. Its own memory BIO would copy each byte once more in each direction, and would keep the
/// memory of the largest burst for as long as the connection lasts.
final class TLSBuffers {
    // Unsafe: a BIO has an unretained pointer to this object. `TLSRecords` frees the BIO before it releases the object.
    private var input = ByteBuffer()
    private var output = ByteBuffer()

    var inputCount: Int { input.readableBytes }
    var hasOutput: Bool { output.readableBytes > 0 }

    func addInput(_ bytes: ByteBuffer) {
        if input.readableBytes == 0 { input = bytes } else { input.writeImmutableBuffer(bytes) }
    }

    func reserveOutput(_ byteCount: Int) { output.reserveCapacity(minimumWritableBytes: byteCount) }

    func takeOutput() -> ByteBuffer {
        defer { output = ByteBuffer() }
        return output
    }

    private func read(into room: UnsafeMutableRawBufferPointer) -> Int {
        let count = input.readWithUnsafeReadableBytes { bytes in
            let part = UnsafeRawBufferPointer(rebasing: bytes.prefix(room.count))
            room.copyMemory(from: part)
            return part.count
        }
        // The socket reuses its buffer if nothing else refers to it.
        if count > 0, input.readableBytes == 0 { input = ByteBuffer() }
        return count
    }

    // MARK: The BIO

    /// Returns a BIO for both directions, which the caller owns; nil if memory has run out.
    func makeBIO() -> OpaquePointer? {
        guard let method = Self.method, let bio = BIO_new(method) else { return nil }
        BIO_set_data(bio, Unmanaged.passUnretained(self).toOpaque())
        BIO_set_init(bio, 1)
        return bio
    }

    private static func of(_ bio: OpaquePointer?) -> TLSBuffers {
        Unmanaged.fromOpaque(BIO_get_data(bio)).takeUnretainedValue()
    }

    // Unsafe: it is never changed after this initializer, and never freed.
    private nonisolated(unsafe) static let method: OpaquePointer? = {
        guard let method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "buffers") else { return nil }
        BIO_meth_set_read(method) { bio, room, capacity in
            let room = UnsafeMutableRawBufferPointer(start: room, count: Int(capacity))
            let count = TLSBuffers.of(bio).read(into: room)
            BIO_clear_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY)
            guard count == 0 else { return Int32(count) }
            // Without input OpenSSL must try again later. It would take 0 for the end of the connection.
            BIO_set_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY)
            return -1
        }
        BIO_meth_set_write(method) { bio, bytes, count in
            BIO_clear_flags(bio, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY)
            TLSBuffers.of(bio).output.writeBytes(UnsafeRawBufferPointer(start: bytes, count: Int(count)))
            return count
        }
        // A flush succeeds, and no other command is supported.
        BIO_meth_set_ctrl(method) { _, command, _, _ in command == BIO_CTRL_FLUSH ? 1 : 0 }
        return method
    }()
}
