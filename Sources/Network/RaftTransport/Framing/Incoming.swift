internal import NIOCore

/// A complete message or control frame, assembled from one or more frames.
enum Incoming: Hashable {
    case settings(PeerSettings)
    case request(stream: UInt32, method: UInt16, isStreaming: Bool, timeoutMilliseconds: UInt32, [UInt8])
    case response(stream: UInt32, [UInt8])
    case message(stream: UInt32, isUrgent: Bool, [UInt8])
    case status(stream: UInt32, RPCStatus)
    case finish(stream: UInt32)
    case cancel(stream: UInt32)
    case credit(stream: UInt32, UInt32)
    case ping(UInt64)
    case pong(UInt64)
    case goaway(through: UInt32, RPCStatus)
}

/// The limits that each side sends to the other in its first frame.
struct PeerSettings: Hashable {
    var maximumMessageBytes: UInt32
    var maximumCalls: UInt32
    var streamCredit: UInt32
    /// The sender's cluster; empty between members, and from a client that names none.
    var cluster: [UInt8] = []

    /// See ``GenerationDemand``; empty between members, and from a client that names none.
    var generation: [UInt8] = []
    var version = WireVersion.unnamed

    /// What a connection keeps. It is read for every message, and has no references to count.
    struct Limits: Equatable {
        let maximumMessageBytes, maximumCalls, streamCredit: UInt32
    }

    var limits: Limits {
        Limits(maximumMessageBytes: maximumMessageBytes, maximumCalls: maximumCalls, streamCredit: streamCredit)
    }

    /// Three limits, the cluster's name and the generation, each after its length, and the version.
    var head: [UInt8] {
        var bytes = [maximumMessageBytes, maximumCalls, streamCredit].flatMap { Wire.bytes($0) }
        for field in [cluster, generation] { bytes += Wire.bytes(UInt32(field.count)) + field }
        return bytes + Wire.bytes(version.number)
    }
}

/// Encodes the fields before messages as little-endian bytes.
enum Wire {
    static func bytes(_ value: some FixedWidthInteger) -> [UInt8] {
        withUnsafeBytes(of: value.littleEndian, Array.init)
    }

    /// Encodes a status: code, a zero byte, the text's length, the text, and the details up to the end of the frame.
    static func statusHead(_ status: RPCStatus?) -> [UInt8] {
        guard let status else { return [0, 0, 0, 0] }
        let text = Array(status.message.utf8.prefix(RPCStatus.maximumMessageBytes))
        return [status.code.rawValue, 0] + bytes(UInt16(text.count)) + text
            + status.details.prefix(RPCStatus.maximumDetailBytes)
    }
}
