internal import Foundation

/// The program `benchmark` from etcd's source tree, set up for one cluster that speaks etcd's protocol.
package struct EtcdLoadGenerator: Sendable {
    let tool: String
    let endpoints: [String]
    let credentials: EtcdCluster.Credentials

    /// The results of etcd's load generator.
    package struct Figures: Sendable {
        package var perSecond: Double
        package var p50Milliseconds: Double
        package var p99Milliseconds: Double
        /// Nil after too few calls.
        package var p999Milliseconds: Double?
        package var maximumMilliseconds: Double?
    }

    /// Runs etcd's load generator, which calls the leader.
    package func load(
        _ arguments: [String], connections: Int, clients: Int
    ) throws -> (figures: Figures, processorTime: Double) {
        let run = try Program.run(
            tool,
            [
                "--endpoints", endpoints.joined(separator: ","), "--cacert", credentials.authority, "--cert",
                credentials.certificate, "--key", credentials.key, "--conns", "\(connections)", "--clients",
                "\(clients)", "--precise", "--target-leader",
            ] + arguments)
        guard let figures = Self.parse(run.output) else {
            throw BenchmarkError("etcd's benchmark failed; the end of its output: \(run.output.suffix(500))")
        }
        return (figures, run.processorTime)
    }

    /// Parses the output of the load generator. Returns nil if it shows no results, or if a call failed.
    static func parse(_ text: String) -> Figures? {
        guard !text.contains("Error distribution") else { return nil }
        func number(behind label: String) -> Double? {
            guard let range = text.range(of: label) else { return nil }
            return text[range.upperBound...].split(whereSeparator: \.isWhitespace).first.flatMap { Double($0) }
        }
        guard let rate = number(behind: "Requests/sec:"), let median = number(behind: "50% in"),
            let late = number(behind: "99% in")
        else { return nil }
        return Figures(
            perSecond: rate, p50Milliseconds: median * 1000, p99Milliseconds: late * 1000,
            p999Milliseconds: number(behind: "99.9% in").map { $0 * 1000 },
            maximumMilliseconds: number(behind: "Slowest:").map { $0 * 1000 })
    }
}
