internal import Benchmarking

/// The results of `failover`.
struct FailoverReport: Codable, Sendable {
    struct Idle: Codable, Sendable {
        /// The share of one processor that a node used; the median of the three nodes.
        var processorShare: Double
        /// The largest resident memory of a node.
        var residentMebibytes: Double
        /// The largest anonymous memory of a node, which excludes mapped files.
        var anonymousMebibytes: Double
    }

    var floors: Floors
    /// Nil with default timers.
    var electionTimeoutMilliseconds: Double?
    var rate: Double
    var idle: Idle
    /// The times from the loss of the leader to the first acknowledgement of a put that was due after it.
    var killed: Times.Summary
    var stopped: Times.Summary
    /// The times from the start of the first process to the first acknowledged put.
    var started: Times.Summary
    var verdict: WriteLedger.Verdict
    var errors: [WriteLedger.ErrorCount]

    var text: String {
        var text = floors.text
        text +=
            "idle, each of three nodes: \(shown(idle.processorShare * 100)) % of a processor, \(shown(idle.residentMebibytes)) MiB of memory, \(shown(idle.anonymousMebibytes)) MiB of anonymous memory\n"
        let timers = electionTimeoutMilliseconds.map { "election timeout \(shown($0)) ms" } ?? "default timers"
        text += "\(shown(rate)) puts per second, \(timers); time to the next acknowledged put:\n\n"
        var table = TextTable(["EVENT", "COUNT", "MIN ms", "P50 ms", "P90 ms", "MAX ms"])
        for (name, times) in [("leader killed", killed), ("leader silent", stopped), ("cold start", started)] {
            table.add([
                name, "\(times.count)", shown(times.minimumMilliseconds), shown(times.p50Milliseconds),
                shown(times.p90Milliseconds),
                shown(times.maximumMilliseconds),
            ])
        }
        text += table.text + "\n"
        for error in errors { text += error.text + "\n" }
        return text + verdict.text + "\n"
    }
}
