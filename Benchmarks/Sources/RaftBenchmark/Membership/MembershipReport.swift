internal import Benchmarking

/// The results of `membership`.
struct MembershipReport: Codable, Sendable {
    struct Step: Codable, Sendable {
        var name: String
        var voters: Int
        /// The time from starting the new nodes until the change is complete and one of the new voters leads.
        var changeMilliseconds: Double
        var longestPauseMilliseconds: Double?
        var puts: Times.Summary
        var errors: [WriteLedger.ErrorCount]
        var leadershipMoves: Int
    }
    struct Move: Codable, Sendable {
        var from: UInt64
        var to: UInt64
        var term: UInt64
        var step: String
        var longestPauseMilliseconds: Double
        var pausesInAllMilliseconds: Double
        var pausesInAllElectionTimeouts: Double
    }

    var floors: Floors
    var electionTimeoutMilliseconds: Double
    var rate: Double
    var valueBytes: Int
    var usesSessions: Bool
    var seconds: Double
    var puts: Times.Summary
    /// The median latency of a put, divided by the time of one fdatasync and one TLS round trip.
    var putsPerFloor: Double?
    var verdict: WriteLedger.Verdict
    var errors: [WriteLedger.ErrorCount]
    var steps: [Step]
    var moves: [Move]

    /// Whether no acknowledged write was lost, no refused write was applied, and no outcome was unknown.
    var isSound: Bool { verdict.isSound && verdict.unknown == 0 }

    static func ratio(_ puts: Times.Summary, _ floors: Floors) -> Double? {
        guard let put = puts.p50Milliseconds, let sync = floors.fdatasync.p50Milliseconds,
            let trip = floors.tlsRoundTrip.p50Milliseconds, sync + trip > 0
        else { return nil }
        return put / (sync + trip)
    }

    var text: String {
        var text = floors.text
        text +=
            "\(shown(rate)) puts per second of \(valueBytes) bytes\(usesSessions ? " in sessions" : "") for \(shown(seconds)) s: p50 \(shown(puts.p50Milliseconds)) ms, which is \(shown(putsPerFloor)) × (fdatasync + round trip); p99 \(shown(puts.p99Milliseconds)) ms\n\n"
        var table = TextTable(["STEP", "CHANGE ms", "MAX PAUSE ms", "P50 ms", "P99 ms", "PUTS", "ERRORS", "ELECTIONS"])
        for step in steps {
            table.add([
                step.name, shown(step.changeMilliseconds), shown(step.longestPauseMilliseconds),
                shown(step.puts.p50Milliseconds), shown(step.puts.p99Milliseconds), "\(step.puts.count)",
                "\(step.errors.reduce(0) { $0 + $1.count })", "\(step.leadershipMoves)",
            ])
        }
        text += table.text + "\n"
        var moved = TextTable([
            "LEADER", "TERM", "STEP", "MAX PAUSE ms", "TOTAL ms", "ELECTION TIMEOUTS",
        ])
        for move in moves {
            moved.add([
                "\(move.from) → \(move.to)", "\(move.term)", move.step, shown(move.longestPauseMilliseconds),
                shown(move.pausesInAllMilliseconds), shown(move.pausesInAllElectionTimeouts),
            ])
        }
        text += moves.isEmpty ? "the leader never changed\n" : moved.text
        text += "\n"
        for error in errors { text += error.text + "\n" }
        text +=
            "\(verdict.text) (\(verdict.unknownApplied) applied, \(verdict.unknownNotApplied) not applied)\n"
        if verdict.strange > 0 { text += "\(verdict.strange) values that no client wrote\n" }
        if !verdict.examples.isEmpty { text += "examples of wrong puts: \(verdict.examples)\n" }
        text += "no write lost, and all errors definite refusals: \(isSound ? "yes" : "NO")\n"
        return text
    }
}
