internal import Benchmarking

/// The results of `flood`.
struct FloodReport: Codable, Sendable {
    struct Phase: Codable, Sendable {
        var name: String
        var puts: Times.Summary
        var errors: [WriteLedger.ErrorCount]
        var longestPauseMilliseconds: Double?
        /// The largest resident memory of any node.
        var maximumResidentMebibytes: Double
        /// The processors that all nodes used together; 1 is one whole processor.
        var processors: Double
    }

    var floors: Floors
    var electionTimeoutMilliseconds: Double
    var rate: Double
    var valueBytes: Int
    var halfOpen: Int
    /// The number of addresses that the attack came from.
    var addresses: Int
    /// Half-open handshakes that were begun, and those that could not be begun.
    var opened: Int
    var notOpened: Int
    /// Handshakes with a bad certificate: refused; closed before any computation for them, or not finished in time; and
    /// accepted.
    var refused: Int
    var cutOff: Int
    var letIn: Int
    var verdict: WriteLedger.Verdict
    var phases: [Phase]
    var leadershipMoves: Int

    var isSound: Bool { verdict.isSound && leadershipMoves == 0 && letIn == 0 }

    var text: String {
        var text = floors.text
        text +=
            "\(shown(rate)) puts per second of \(valueBytes) bytes, with \(halfOpen) half-open handshakes (\(opened) begun, \(notOpened) could not begin) and failing handshakes from \(addresses) addresses: \(refused) refused, \(cutOff) cut off, \(letIn) accepted\n\n"
        var table = TextTable([
            "PHASE", "P50 ms", "P99 ms", "MAX ms", "LONGEST PAUSE ms", "PUTS", "ERRORS", "MEMORY MiB", "CPUS",
        ])
        for phase in phases {
            table.add([
                phase.name, shown(phase.puts.p50Milliseconds), shown(phase.puts.p99Milliseconds),
                shown(phase.puts.maximumMilliseconds), shown(phase.longestPauseMilliseconds), "\(phase.puts.count)",
                "\(phase.errors.reduce(0) { $0 + $1.count })", shown(phase.maximumResidentMebibytes),
                shown(phase.processors),
            ])
        }
        text += table.text + "\n"
        for phase in phases { for error in phase.errors { text += "\(phase.name): \(error.text)\n" } }
        text += verdict.text + "\n"
        text +=
            "leader unchanged, no write lost, no bad certificate accepted: \(isSound ? "yes" : "NO") (\(leadershipMoves) changes of leader)\n"
        return text
    }
}
