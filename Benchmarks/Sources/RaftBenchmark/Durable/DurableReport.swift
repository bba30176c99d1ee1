internal import Benchmarking

/// The results of `durable`.
struct DurableReport: Codable, Sendable {
    enum Work: String, Codable, Sendable, CaseIterable {
        case write, read
    }

    struct Series: Codable, Sendable {
        var work: Work
        var clients: Int
        var callers: Callers
        /// Medians of the rounds. The processor time is that of the whole process: three nodes and their callers.
        var callsPerSecond: Double
        var rateRange: ClosedRange<Double>
        var cpuMicrosecondsPerCall: Double
        /// Syncs of the leader's disk.
        var syncsPerCall: Double
        /// For writes of a single caller: the time of an fdatasync and a TLS round trip, divided by the time of a call.
        /// Otherwise nil.
        var floorRatio: Double?
        /// Empty for reads.
        var peers: [PeerFigures]
    }

    var valueSize: Int
    var floors: Floors
    var series: [Series]

    var text: String {
        let peers = series.first { $0.work == .write }?.peers ?? []
        var table = TextTable(
            ["WORK", "CALLERS", "CLIENTS", "CALLS/S"] + peers.flatMap(\.header)
                + ["CPU µs/CALL", "SYNCS/CALL", "BASELINE/CALL"])
        for series in series {
            let theirs = series.work == .write ? series.peers.flatMap(\.cells) : peers.flatMap { _ in ["", ""] }
            table.add(
                [
                    series.work.rawValue, series.callers.rawValue, "\(series.clients)",
                    shown(series.callsPerSecond, in: series.rateRange),
                ]
                    + theirs + [
                        shown(series.cpuMicrosecondsPerCall), shown(series.syncsPerCall),
                        series.floorRatio.map { shown($0) } ?? "",
                    ])
        }
        return "three nodes in one process, on disk, mutual TLS between them, commands of \(valueSize) bytes\n"
            + floors.text + table.text
    }
}
