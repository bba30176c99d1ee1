import ArgumentParser
import Foundation
import RaftCampaigns

/// The options of `--crash-states`.
struct CrashStateOptions: ParsableArguments {
    @Flag(help: "Start a node's storage on every state of the disk that a crash could leave, after each change.")
    var crashStates = false
    @Option(
        help:
            "Run only this script: \(CrashScript.allCases.map(\.rawValue).joined(separator: ", ")). Can be repeated."
    )
    var script: [CrashScript] = []
    @Option(help: "The number of steps in each script. By default 40 to 300, depending on the script.")
    var steps: Int?
    @Option(help: "Start on at most this many states per script, evenly chosen. The default is all.")
    var limit: Int?
    @Option(help: "Try further crashes during this many starts per script, evenly chosen.")
    var recoveries = 200

    /// - Throws: If options are out of range or miss `--crash-states`.
    func check() throws {
        guard crashStates else {
            guard script.isEmpty, steps == nil, limit == nil else {
                throw ValidationError("--script, --steps and --limit need --crash-states")
            }
            return
        }
        if let steps, steps < 1 { throw ValidationError("--steps \(steps) is not above zero") }
        if let limit, limit < 1 { throw ValidationError("--limit \(limit) is not above zero") }
        guard recoveries >= 0 else { throw ValidationError("--recoveries \(recoveries) is below zero") }
    }
}

extension CrashScript: ExpressibleByArgument {}

/// Runs the crash scripts, several at a time.
struct CrashStateCampaign {
    var options: CrashStateOptions
    var jobs: Int

    /// Returns whether there were no faults.
    func run() async -> Bool {
        let scripts = options.script.isEmpty ? CrashScript.allCases : options.script
        var faultCount = 0
        var rest = scripts[...]
        await concurrently(jobs) {
            rest.popFirst().map {
                CrashStates(
                    $0, steps: options.steps, limit: options.limit ?? .max, recoveryCount: options.recoveries)
            }
        } _: { states in
            let begin = Date()
            return (states.run(), Date().timeIntervalSince(begin))
        } done: { report, seconds in
            print(Self.text(report, seconds))
            faultCount += report.faults.count
        }
        print("\(scripts.count) scripts, \(faultCount) faults")
        return faultCount == 0
    }

    /// One line for the script, and one for each of the first faults.
    static func text(_ report: CrashStateReport, _ seconds: Double, maximumFaults: Int = 5) -> String {
        let line =
            "\(report.script.rawValue): \(report.changeCount) changes of the disk, \(report.imageCount) states after a crash, \(report.startCount) starts; \(report.secondStartCount) starts after crashes in \(report.recoveryCount) of them; \(report.faults.count) faults, \(Int(seconds)) s"
        return text(line, report.faults, maximumFaults)
    }

    /// Returns `line`, followed by one line for each of the first faults.
    static func text(_ line: String, _ faults: [String], _ maximumFaults: Int) -> String {
        let shown = faults.prefix(maximumFaults).map { "    \($0)" }
        let rest = faults.count - shown.count
        return ([line] + shown + (rest > 0 ? ["    and \(rest) more"] : [])).joined(separator: "\n")
    }
}
