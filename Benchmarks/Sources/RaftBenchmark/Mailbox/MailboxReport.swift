internal import Benchmarking

/// The results of `mailbox`, as medians of the passes.
struct MailboxReport: Codable, Sendable {
    /// Messages from several threads to one.
    struct HandOvers: Codable, Sendable {
        var producers: Int
        var messagesPerSecond: Double
        var rateRange: ClosedRange<Double>
        /// The number of messages that the consumer found at each wake-up, on average.
        var messagesPerWake: Double
        /// Wake-ups of a unit of work on the loop, without a mailbox.
        var wakesPerSecond: Double
        var barePerSecond: Double
        var barePerWake: Double

        /// The mailbox's rate divided by that of the mutex and condition variable.
        var ratio: Double { messagesPerSecond / barePerSecond }
    }

    struct RoundTrip: Codable, Sendable {
        /// The number of round trips in each pass.
        var count: Int
        var microseconds: Double
        var bareMicroseconds: Double

        /// The time between loops divided by that between bare threads.
        var ratio: Double { microseconds / bareMicroseconds }
    }

    var handOvers: [HandOvers]
    var roundTrip: RoundTrip

    var text: String {
        var table = TextTable([
            "THREADS", "MESSAGES/S", "BASELINE", "RATIO", "PER WAKE-UP", "BASELINE", "ns EACH", "BASELINE",
            "WAKE-UPS/S",
        ])
        for series in handOvers {
            table.add([
                "\(series.producers)", shown(series.messagesPerSecond, in: series.rateRange),
                shown(series.barePerSecond),
                shown(series.ratio), shown(series.messagesPerWake), shown(series.barePerWake),
                shown(1e9 / series.messagesPerSecond), shown(1e9 / series.barePerSecond),
                shown(series.wakesPerSecond),
            ])
        }
        return table.text + """
            the mailbox is not specialized for its messages here, unlike the library's own: see --help
            round trip between two loops: \(shown(roundTrip.microseconds)) µs, between two bare threads: \(shown(roundTrip.bareMicroseconds)) µs, ratio \(shown(roundTrip.ratio))

            """
    }
}
