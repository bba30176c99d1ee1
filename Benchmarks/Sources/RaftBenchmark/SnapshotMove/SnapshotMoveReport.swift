internal import Benchmarking

/// The results of `snapshot-move`.
struct SnapshotMoveReport: Codable, Sendable {
    enum Kind: String, Codable, CaseIterable, Sendable {
        case throttled, unthrottled, proxied, cut

        var isThroughProxy: Bool { self == .proxied || self == .cut }
    }

    struct Move: Codable, Sendable {
        var kind: Kind
        var before: Times.Summary
        var during: Times.Summary
        /// The 99th percentile of puts during the transfer, divided by that before it.
        var p99Ratio: Double?
        /// The time from the first to the last byte, and the time from adding the node until it had caught up.
        var transferSeconds: Double
        var caughtUpSeconds: Double
        var stateMebibytes: Double
        var mebibytesPerSecond: Double
        /// The rate divided by that of a bare TLS stream.
        var shareOfTLS: Double
        /// The rate divided by the limit; nil without a limit.
        var shareOfThrottle: Double?
        /// The bytes on the snapshot's connections; nil without a proxy.
        var snapshotBytes: CuttingProxy.Count?
        var cuts: Int?
        /// The bytes beyond those of the proxied run, divided by the bytes of that run.
        var extraShare: Double?
        var errors: [WriteLedger.ErrorCount]
    }

    var floors: Floors
    var floorsAfter: Floors
    var electionTimeoutMilliseconds: Double
    var rate: Double
    var valueBytes: Int
    var mebibytes: Int
    var throttleMebibytesPerSecond: Int
    var fillSeconds: Double
    var moves: [Move]

    /// Whether every error was a definite refusal.
    var isSound: Bool { moves.allSatisfy { $0.errors.allSatisfy { $0.outcome != "unknown" } } }

    /// The mean of the TLS baselines before and after the run, in MiB/s.
    static func tlsFloor(_ before: Floors, _ after: Floors) -> Double {
        (before.tlsMebibytesPerSecond + after.tlsMebibytesPerSecond) / 2
    }

    var text: String {
        var text = "before:\n\(floors.text)after:\n\(floorsAfter.text)"
        text +=
            "\(mebibytes) MiB of state, filled in \(shown(fillSeconds)) s (\(shown(Double(mebibytes) / fillSeconds)) MiB/s); \(shown(rate)) puts per second of \(valueBytes) bytes; throttled to \(throttleMebibytesPerSecond) MiB/s\n\n"
        var table = TextTable([
            "RUN", "P99 BEFORE ms", "DURING ms", "RATIO", "MAX DURING ms", "PUTS DURING", "TRANSFER s", "CAUGHT UP s",
            "MiB/s", "OF BARE TLS", "CUTS", "MiB SENT", "EXTRA BYTES",
        ])
        for move in moves {
            table.add([
                move.kind.rawValue, shown(move.before.p99Milliseconds), shown(move.during.p99Milliseconds),
                shown(move.p99Ratio), shown(move.during.maximumMilliseconds), "\(move.during.count)",
                shown(move.transferSeconds), shown(move.caughtUpSeconds), shown(move.mebibytesPerSecond),
                "\(shown(move.shareOfTLS * 100)) %", move.cuts.map { "\($0)" } ?? "-",
                move.snapshotBytes.map { shown(Double($0.forward) / Double(1 << 20)) } ?? "-",
                move.extraShare.map { "\(shown($0 * 100)) %" } ?? "-",
            ])
        }
        text += table.text + "\n"
        for move in moves {
            for error in move.errors { text += "\(move.kind.rawValue): \(error.text)\n" }
        }
        return text
    }
}
