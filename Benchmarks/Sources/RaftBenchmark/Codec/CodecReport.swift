internal import Benchmarking

/// The results of `codec`.
struct CodecReport: Codable, Sendable {
    /// One kind of message. Each time is that of one message, the median of the passes.
    struct Message: Codable, Sendable {
        var name: String
        /// The size of the packed message.
        var bytes: Int
        var encodeNanoseconds: Double
        var encodeRange: ClosedRange<Double>
        var decodeNanoseconds: Double
        var decodeRange: ClosedRange<Double>
        /// The time that libprotobuf-c takes.
        var packNanoseconds: Double
        var unpackNanoseconds: Double
        /// The time that memcpy takes for the packed message.
        var copyNanoseconds: Double
        /// The time to send and to receive as many plain bytes; nil if nothing is sent.
        var sendNanoseconds: Double?
        var receiveNanoseconds: Double?

        var encodeRatio: Double { encodeNanoseconds / packNanoseconds }
        var decodeRatio: Double { decodeNanoseconds / unpackNanoseconds }
        /// The throughput of encoding and then decoding each message.
        var mebibytesPerSecond: Double {
            Double(bytes) / (encodeNanoseconds + decodeNanoseconds) * 1e9 / Double(1 << 20)
        }
    }

    var valueBytes: Int
    var messages: [Message]

    var text: String {
        var table = TextTable([
            "MESSAGE", "BYTES", "ENCODE ns", "PACK ns", "RATIO", "DECODE ns", "UNPACK ns", "RATIO", "BOTH MiB/s",
            "MEMCPY ns", "SEND ns", "RECEIVE ns",
        ])
        for message in messages {
            table.add([
                message.name, "\(message.bytes)", shown(message.encodeNanoseconds, in: message.encodeRange),
                shown(message.packNanoseconds),
                shown(message.encodeRatio), shown(message.decodeNanoseconds, in: message.decodeRange),
                shown(message.unpackNanoseconds),
                shown(message.decodeRatio), shown(message.mebibytesPerSecond), shown(message.copyNanoseconds),
                shown(message.sendNanoseconds), shown(message.receiveNanoseconds),
            ])
        }
        return table.text + "commands and values of \(valueBytes) bytes\n"
    }
}
