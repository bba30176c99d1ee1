public import CProtobufC
public import Raft

/// Packs and unpacks generated protobuf messages, with a memory limit and without a `malloc` per field.
@usableFromInline
package enum ProtobufCodec {
    /// Unpacks a message and passes it to `body`. The message is valid only during that call.
    ///
    /// - Parameters:
    ///   - budget: the maximum memory of the unpacked message in bytes.
    ///   - unpack: the generated function, such as `raft__peer__v1__hello__unpack`.
    /// - Throws: `invalidArgument` when the bytes are not a valid message or need more than the budget; any error of
    ///   `body`.
    @inlinable
    package static func decode<Message, Result>(
        _ bytes: [UInt8], budget: Int = 1 << 20,
        unpack: (UnsafeMutablePointer<ProtobufCAllocator>?, Int, UnsafePointer<UInt8>?) -> UnsafeMutablePointer<
            Message
        >?,
        _ body: (UnsafePointer<Message>) throws(RPCStatus) -> Result
    ) throws(RPCStatus) -> Result {
        try bytes.withUnsafeBufferPointer { bytes throws(RPCStatus) in
            try decode(in: bytes, budget: budget, unpack: unpack, body)
        }
    }

    // Inlinable because only the caller knows the types. The part that is the same for all types is in `unpacked`.
    @inlinable
    package static func decode<Message, Result>(
        in bytes: UnsafeBufferPointer<UInt8>, budget: Int,
        unpack: (UnsafeMutablePointer<ProtobufCAllocator>?, Int, UnsafePointer<UInt8>?) -> UnsafeMutablePointer<
            Message
        >?,
        _ body: (UnsafePointer<Message>) throws(RPCStatus) -> Result
    ) throws(RPCStatus) -> Result {
        var outcome = Swift.Result<Result, RPCStatus>.failure(RPCStatus(.internal, "nothing was unpacked"))
        try unpacked(bytes, budget: budget) {
            UnsafeMutableRawPointer(unpack($0, $1, $2))
        } _: { message in
            do throws(RPCStatus) {
                outcome = .success(try body(UnsafePointer(message.assumingMemoryBound(to: Message.self))))
            } catch {
                outcome = .failure(error)
            }
        }
        return try outcome.get()
    }

    /// Unpacks a message of any type and passes it to `body`.
    @usableFromInline
    static func unpacked(
        _ bytes: UnsafeBufferPointer<UInt8>, budget: Int,
        _ unpack: (UnsafeMutablePointer<ProtobufCAllocator>?, Int, UnsafePointer<UInt8>?) -> UnsafeMutableRawPointer?,
        _ body: (UnsafeMutableRawPointer) -> Void
    ) throws(RPCStatus) {
        var refusal: RPCStatus?
        Arena.with(budget: budget) { arena in
            var allocator = ProtobufCAllocator(alloc: Arena.callback, free: { _, _ in }, allocator_data: arena)
            if let message = unpack(&allocator, bytes.count, bytes.baseAddress) { return body(message) }
            let problem = arena.pointee.isExceeded ? "needs more than \(budget) bytes of memory" : "cannot be parsed"
            refusal = RPCStatus(.invalidArgument, "the message \(problem)")
        }
        if let refusal { throw refusal }
    }

    /// Returns the packed bytes of a generated message (any struct that begins with `base`), with capacity for
    /// `reserve` more bytes.
    @inlinable
    package static func encode<Message>(_ message: Message, reserve: Int = 0) -> [UInt8] {
        let reserve = min(max(reserve, 0), 1 << 28)
        return withUnsafePointer(to: message) { pointer in
            let base = UnsafeRawPointer(pointer).assumingMemoryBound(to: ProtobufCMessage.self)
            let size = protobuf_c_message_get_packed_size(base)
            // Without any capacity, the initializer writes to the storage that all empty arrays share.
            guard size + reserve > 0 else { return [] }
            return [UInt8](unsafeUninitializedCapacity: size + reserve) { buffer, count in
                count = size == 0 ? 0 : protobuf_c_message_pack(base, buffer.baseAddress)
            }
        }
    }

    /// Appends the packed bytes of a generated message, and keeps capacity for `reserve` more bytes.
    static func pack(_ message: UnsafeRawPointer, to bytes: inout [UInt8], reserve: Int = 0) {
        let base = message.assumingMemoryBound(to: ProtobufCMessage.self)
        let (start, size) = (bytes.count, protobuf_c_message_get_packed_size(base))
        let needed = start + size + reserve
        if start == 0, needed > bytes.capacity {
            // A debug build would need a fifth of a second for each megabyte of the zeros below.
            bytes = [UInt8](unsafeUninitializedCapacity: needed) { buffer, count in
                count = protobuf_c_message_pack(base, buffer.baseAddress)
            }
            return
        }
        // `reserveCapacity` grows to the exact size, which would copy a batch again for each message in it.
        if needed > bytes.capacity { bytes.reserveCapacity(max(needed, 2 * start)) }
        bytes.append(contentsOf: repeatElement(0, count: size))
        bytes.withUnsafeMutableBufferPointer { _ = protobuf_c_message_pack(base, $0.baseAddress?.advanced(by: start)) }
    }

    /// Lends `bytes` as a field of an outgoing message, without a copy. The field is valid only during the call.
    @inlinable
    package static func lending<Result>(_ bytes: [UInt8], _ body: (ProtobufCBinaryData) -> Result) -> Result {
        bytes.withUnsafeBufferPointer {
            body(ProtobufCBinaryData(len: $0.count, data: UnsafeMutablePointer(mutating: $0.baseAddress)))
        }
    }

    /// Returns a copy of a bytes field.
    @usableFromInline
    package static func bytes(_ field: ProtobufCBinaryData) -> [UInt8] {
        field.len == 0 ? [] : Array(UnsafeBufferPointer(start: field.data, count: field.len))
    }

    /// Reads a bytes field that has an encoding of its own.
    @inlinable
    package static func parse<Value>(
        _ field: ProtobufCBinaryData, _ decode: (ArraySlice<UInt8>) throws(RaftError) -> Value
    ) throws(RPCStatus) -> Value {
        do { return try decode(bytes(field)[...]) } catch { throw RPCStatus(.invalidArgument, error.message) }
    }

    /// Returns a copy of a string field. Invalid UTF-8 is repaired.
    package static func string(_ field: UnsafePointer<CChar>?) -> String { field.map { String(cString: $0) } ?? "" }
}
