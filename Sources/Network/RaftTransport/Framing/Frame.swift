internal import NIOCore

/// The type of a frame. The raw values are those on the wire.
enum FrameType: UInt8 {
    /// The first frame of each side: its limits.
    case settings = 1
    /// Opens a stream: method, timeout, and the request or its first part.
    case request = 2
    /// The response of a unary call, or its first part. Ends the stream.
    case response = 3
    /// A message of a streaming call, or its first part.
    case message = 4
    /// The next part of the stream's incomplete message.
    case part = 5
    /// Ends a stream with success (code 0) or an error.
    case status = 6
    /// The caller sends no more messages.
    case finish = 7
    /// The caller cancels the call. Ends the stream.
    case cancel = 8
    /// The number of additional bytes that may be sent on this stream.
    case credit = 9
    case ping = 10
    case pong = 11
    /// No new streams are accepted. Names the last accepted one.
    case goaway = 12
}

struct FrameFlags: OptionSet, Hashable {
    let rawValue: UInt8
    /// A complete message that may overtake other messages of its stream and uses no credit.
    static let urgent = FrameFlags(rawValue: 1)
    /// With ``FrameType/request``: opens a bidirectional stream.
    static let streaming = FrameFlags(rawValue: 2)
    static let all: FrameFlags = [.urgent, .streaming]
}

/// The header of each frame: 16 bytes, little-endian.
///
///     offset  0  u32  length of the payload after the header
///             4  u8   type
///             5  u8   flags
///             6  u16  zero
///             8  u32  group (0: this cluster's only group)
///            12  u32  stream id, chosen by the caller in ascending order; 0 for the connection itself
struct FrameHeader: Hashable {
    static let size = 16
    /// Longer messages are sent in parts, so that an urgent frame waits for one part at most.
    static let maximumPayload = 65_536

    var length: Int
    var type: FrameType
    var flags: FrameFlags = []
    var group: UInt32 = 0
    var stream: UInt32

    /// Writes the header to the 16 bytes at `room`.
    func store(at room: UnsafeMutableRawPointer) {
        let low = UInt64(UInt32(length)) | UInt64(type.rawValue) << 32 | UInt64(flags.rawValue) << 40
        room.storeBytes(of: low.littleEndian, as: UInt64.self)
        room.storeBytes(of: (UInt64(group) | UInt64(stream) << 32).littleEndian, toByteOffset: 8, as: UInt64.self)
    }

    func write(to buffer: inout ByteBuffer) {
        buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: Self.size) { room in
            store(at: room.baseAddress!)
            return Self.size
        }
    }
}

/// The fields before the message in a frame: little-endian numbers, or an array of bytes for rare frames.
enum MessagePrefix: Hashable {
    case none
    /// 4 bytes: the length of the following message, or another number.
    case number(UInt32)
    /// 12 bytes: method, two zero bytes, timeout in milliseconds (0: none), length of the request.
    case request(method: UInt16, timeoutMilliseconds: UInt32, count: UInt32)
    case bytes([UInt8])

    static func length(of message: [UInt8]) -> MessagePrefix { .number(UInt32(message.count)) }

    var count: Int {
        switch self {
        case .none: 0
        case .number: 4
        case .request: 12
        case .bytes(let bytes): bytes.count
        }
    }

    /// Writes the fields to the ``count`` bytes at `room`.
    func store(at room: UnsafeMutableRawPointer) {
        switch self {
        case .none: break
        case .number(let number): room.storeBytes(of: number.littleEndian, as: UInt32.self)
        case .request(let method, let timeout, let count):
            room.storeBytes(of: (UInt64(method) | UInt64(timeout) << 32).littleEndian, as: UInt64.self)
            room.storeBytes(of: count.littleEndian, toByteOffset: 8, as: UInt32.self)
        case .bytes(let bytes): bytes.store(at: room)
        }
    }
}

extension [UInt8] {
    /// Copies all bytes to `room`.
    func store(at room: UnsafeMutableRawPointer) {
        withUnsafeBytes { bytes in
            if let start = bytes.baseAddress { room.copyMemory(from: start, byteCount: bytes.count) }
        }
    }
}

struct Frame: Hashable {
    var header: FrameHeader
    var payload: ByteBuffer
}

/// An invalid frame, or a frame that is not allowed at this point. It ends the connection. The reason is logged and
/// sent to the other side, which has already presented a valid certificate.
struct MalformedFrame: Error, Hashable, CustomStringConvertible {
    var reason: String
    init(_ reason: String) { self.reason = reason }
    var description: String { reason }
}
