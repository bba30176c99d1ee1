internal import Benchmarking

/// The results of `tls`.
struct TLSReport: Codable, Sendable {
    /// Messages of one size. The figures are medians of the passes.
    struct Figures: Codable, Sendable {
        var bytes: Int
        /// The number of messages in each pass.
        var messages: Int
        var messagesPerSecond: Double
        var mebibytesPerSecond: Double
        var rateRange: ClosedRange<Double>
        var bareMebibytesPerSecond: Double
        var sealingMebibytesPerSecond: Double
        /// The processor time of both ends together.
        var cpuMicrosecondsPerMessage: Double
        /// The median of each pass's median.
        var roundTripMicroseconds: Double
        var bareRoundTripMicroseconds: Double

        /// The transport's throughput divided by that of the bare stream.
        var ratio: Double { mebibytesPerSecond / bareMebibytesPerSecond }
        /// The transport's time divided by that of the bare connection.
        var roundTripRatio: Double { roundTripMicroseconds / bareRoundTripMicroseconds }
    }

    var sizes: [Figures]

    var text: String {
        var table = TextTable([
            "BYTES", "MESSAGES/S", "MiB/s", "BARE TLS", "RATIO", "AES-GCM", "CPU µs", "ROUND TRIP µs", "BARE TLS",
            "RATIO",
        ])
        for size in sizes {
            table.add([
                "\(size.bytes)", shown(size.messagesPerSecond), shown(size.mebibytesPerSecond, in: size.rateRange),
                shown(size.bareMebibytesPerSecond), shown(size.ratio), shown(size.sealingMebibytesPerSecond),
                shown(size.cpuMicrosecondsPerMessage), shown(size.roundTripMicroseconds),
                shown(size.bareRoundTripMicroseconds), shown(size.roundTripRatio),
            ])
        }
        return table.text
    }
}
