import Foundation
import RaftCampaigns

/// Runs many seeds, several at a time, and collects the results.
struct Campaign {
    let runs: any Collection<SeedRun>
    let jobs: Int
    let minutes: Double?
    /// Runs that lack one of these are skipped.
    var required: [SimulationProfile.Feature] = []

    func run() async -> Outcome {
        let begin = Date()
        let deadline = minutes.map { begin.addingTimeInterval($0 * 60) }
        var outcome = Outcome()
        let count = runs.count
        var source = runs.makeIterator() as any IteratorProtocol<SeedRun>
        var skippedCount = 0
        await concurrently(jobs) { () -> SeedRun? in
            while deadline.map({ Date() < $0 }) ?? true, let run = source.next() {
                if run.features.isSuperset(of: required) { return run }
                skippedCount += 1
            }
            return nil
        } _: { run in
            (run, Result { try run.run() })
        } done: { run, result in
            outcome.add(run, result)
            if case .failure(let error) = result { print("\(run.line): \(error)") }
            if outcome.done % 100 == 0 { progress(outcome.done + skippedCount, of: count, since: begin) }
        }
        outcome.seconds = Date().timeIntervalSince(begin)
        return outcome
    }

    private func progress(_ done: Int, of count: Int, since begin: Date) {
        let rate = Double(done) / max(Date().timeIntervalSince(begin), 0.001)
        let left = Int(Double(count - done) / max(rate, 0.001))
        FileHandle.standardError.write(
            Data("\(done) of \(count) seeds, \(Int(rate)) a second, \(left) s left\n".utf8))
    }

    /// The combined results of all seeds.
    struct Outcome {
        private(set) var done = 0
        private var events = 0
        private var operations = 0
        private var virtual = Duration.zero
        private(set) var failed: [(run: SeedRun, text: String)] = []
        private var hashes: [(run: SeedRun, hash: UInt64)] = []
        private var reached = [Int](repeating: 0, count: MarkSet.names.count)
        private var featureCounts: [SimulationProfile.Feature: Int] = [:]
        private var excuses: [SimulationReport.Excuse: Int] = [:]
        var seconds = 0.0

        mutating func add(_ run: SeedRun, _ result: Result<SimulationReport, any Error>) {
            done += 1
            for feature in run.features { featureCounts[feature, default: 0] += 1 }
            switch result {
            case .success(let report):
                events += report.events
                operations += report.acknowledged + report.reads
                virtual += report.virtualTime
                hashes.append((run, report.trace))
                if let excuse = report.excuse { excuses[excuse, default: 0] += 1 }
                for (position, mark) in report.marks.all.enumerated() where mark.isReached { reached[position] += 1 }
            case .failure(let error): failed.append((run, "\(error)"))
            }
        }

        var summary: String {
            let rate = Int(Double(events) / max(seconds, 0.001))
            let ratio = Int(Double(virtual.components.seconds) / max(seconds, 0.001))
            return
                "\(done) seeds, \(events) events, \(operations) operations in \(Int(seconds)) s (\(rate) events a second, \(ratio) times real time), \(failed.count) failed"
        }

        private var excusedCount: Int { excuses.values.reduce(0, +) }

        /// How many of the runs have ended without the checks of liveness, and why.
        var livenessSummary: String {
            let share = String(format: "%.2f", Double(excusedCount) * 100 / Double(max(done, 1)))
            let reasons = SimulationReport.Excuse.allCases.compactMap { excuse in
                excuses[excuse].map { "; \(excuse.rawValue): \($0)" }
            }
            return "without checks of liveness: \(excusedCount) runs (\(share) %)\(reasons.joined())"
        }

        /// Whether more than 2 % of the runs were excused from liveness. A few runs say nothing about the share, so it is
        /// taken of 500 at least.
        var excusesTooMany: Bool { excusedCount * 50 > max(done, 500) }

        /// How many of the runs had each feature.
        var featureSummary: String {
            SimulationProfile.Feature.allCases.map { "with \($0.rawValue): \(featureCounts[$0] ?? 0)" }
                .joined(separator: ", ")
        }

        var failureLines: String {
            failed.sorted { $0.run.seed < $1.run.seed }.map {
                "\($0.run.line)  # \($0.text.prefix { $0 != "\n" })\n"
            }.joined()
        }

        var hashLines: String {
            hashes.sorted { $0.run.seed < $1.run.seed }.map {
                "\($0.run.line)\t\(String($0.hash, radix: 16))\n"
            }.joined()
        }

        /// One line per coverage mark: how many seeds reached it.
        var markTable: String {
            zip(MarkSet.names, reached).map { name, count in
                let share = Double(count) * 100 / Double(max(hashes.count, 1))
                return
                    "\(name.padding(toLength: 28, withPad: " ", startingAt: 0)) \(count) (\(String(format: "%.2f", share)) %)"
            }.joined(separator: "\n")
        }

        /// The coverage marks that fewer than one run in a thousand has reached.
        ///
        /// Runs of the profile `churn` are checked only for the marks that need membership changes, and all other runs
        /// only for the rest.
        var missingMarks: [String] {
            let isChurn = hashes.contains { $0.run.profile == .churn }
            return zip(MarkSet.names, reached).filter { name, count in
                MarkSet.namesOfChurn.contains(name) == isChurn && (count == 0 || count * 1000 < hashes.count)
            }.map(\.0)
        }

        func append(to path: String, commit: String, label: String) throws {
            let date = ISO8601DateFormatter().string(from: Date())
            let line = "\(date)\t\(commit)\t\(label)\t\(done) seeds\t\(events) events\t\(failed.count) failed\n"
            if !FileManager.default.fileExists(atPath: path) {
                _ = FileManager.default.createFile(atPath: path, contents: nil)
            }
            let file = try FileHandle(forWritingTo: URL(fileURLWithPath: path))
            defer { try? file.close() }
            try file.seekToEnd()
            try file.write(contentsOf: Data(line.utf8))
        }
    }
}
