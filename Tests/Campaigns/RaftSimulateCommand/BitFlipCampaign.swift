import ArgumentParser
import Foundation
import RaftCampaigns

/// The options of `--bit-flips`.
struct BitFlipOptions: ParsableArguments {
    @Flag(help: "Flip one bit at a time on the leader's disk, at each byte of its log, vote and snapshots.")
    var bitFlips = false
    @Option(help: "Try only every Nth byte of each file.")
    var every: Int?

    /// - Throws: If `--every` is out of range or misses `--bit-flips`.
    func check() throws {
        guard let every else { return }
        guard bitFlips else { throw ValidationError("--every needs --bit-flips") }
        guard every > 0 else { throw ValidationError("--every \(every) is not above zero") }
    }
}

/// Tests each file while the node is stopped and while it runs, several files at a time.
struct BitFlipCampaign {
    var options: BitFlipOptions
    var jobs: Int

    /// Returns whether there were no faults.
    func run() async throws -> Bool {
        let flips = BitFlips()
        let tasks = try BitFlips.Moment.allCases.flatMap { moment in try flips.files().map { ($0.name, moment) } }
        let every = options.every ?? 1
        var (placeCount, faultCount) = (0, 0)
        var rest = tasks[...]
        var failure: (any Error)?
        await concurrently(jobs) {
            rest.popFirst()
        } _: { file, moment in
            let begin = Date()
            return (Result { try flips.run(file, moment, every: every) }, Date().timeIntervalSince(begin))
        } done: { result, seconds in
            switch result {
            case .success(let report):
                print(Self.text(report, seconds))
                placeCount += report.placeCount
                faultCount += report.faults.count
            case .failure(let error): failure = failure ?? error
            }
        }
        if let failure { throw failure }
        print("\(placeCount) flipped bits, \(faultCount) faults")
        return faultCount == 0
    }

    /// One line for the file, and one for each of the first faults.
    static func text(_ report: BitFlips.Report, _ seconds: Double, maximumFaults: Int = 5) -> String {
        let line =
            "\(report.file), \(report.moment.rawValue): \(report.placeCount) of \(report.byteCount) bytes; \(report.refusedCount) times the node reported it and stopped, \(report.survivedCount) times it continued to serve; \(report.faults.count) faults, \(Int(seconds)) s"
        return CrashStateCampaign.text(line, report.faults, maximumFaults)
    }
}
