internal import ArgumentParser
import Foundation
internal import RaftCampaigns

/// The command `raft-simulate`. It runs many seeds of the simulation, or shows one run in detail.
@main
struct RaftSimulate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "raft-simulate",
        abstract: "Run simulated clusters from seeds: the production code on a virtual network, disk and clock.",
        discussion: """
            The seed decides everything in a run: cluster size, timeouts, limits, faults and workload. --profile limits \
            the choice. Every invariant is checked after every event. At the end all faults are repaired. The cluster must \
            then elect a leader, serve requests and stay quiet, and the history of all calls must be linearizable. A \
            failure is reproducible: the same seed fails again on any machine, in any build of the same code.

            --seed N runs one seed. Add --trace to print each event, or --shrink to find the few faults that are needed \
            for the failure and print them as a script. --save writes that script to a file, and --scenario runs it again.

            --seed-file FILE runs the seeds in a file, one per line: the seed, optionally followed by nodes=N, events=N and \
            profile=NAME. Text after a # is a comment.

            --check FILE runs no simulation. It checks whether a history of calls is linearizable. The file holds one JSON \
            object per line, as written by `raft bench --history`; HistoryOperation documents the fields.

            --crash-states runs no cluster. It runs a script on the storage of one node, computes every state of the disk \
            that a crash could leave after each change, and starts the storage on each of them. It then does the same for \
            crashes during those starts.

            --bit-flips runs a cluster of three nodes again and again. Each time it flips one bit at another byte of the \
            leader's disk, either while the node is stopped or while it runs.

            Exit codes:
              0  No failure, or the history is linearizable.
              1  A seed failed (it is written to --failures), too few seeds reached a coverage mark (--require-marks), \
            more than 2 % of the runs ended without checks of liveness, a \
            start after a crash or a flipped bit went wrong, or the history is not linearizable.
              2  Invalid arguments, or a file cannot be read.
              3  The history has too many possible orders to decide.
            """)

    @Option(help: "The range of seeds to run, as A..<B.")
    var seeds = "0..<1000"
    @Option(help: "Run only this seed, and print its settings.")
    var seed: UInt64?
    @Option(help: "The number of simulated events per seed before all faults are repaired.")
    var events = 10_000
    @Option(help: "The number of nodes, 1 to 7. By default the seed decides.")
    var nodes: Int?
    @Option(help: "The kind of run: \(RunKind.allCases.map(\.rawValue).joined(separator: ", ")).")
    var profile = RunKind.swarm
    @Option(
        name: .customLong("with"),
        help: ArgumentHelp("Skip the seeds whose runs lack this. May be repeated.", valueName: "feature"))
    var required: [SimulationProfile.Feature] = []
    @Option(help: "The number of seeds to run at the same time.")
    var jobs = ProcessInfo.processInfo.activeProcessorCount
    @Option(help: "Start no more seeds after this many minutes.")
    var minutes: Double?
    @Option(help: "The file to write failing seeds to, in the format of --seed-file.")
    var failures = "simulation-failures.txt"
    @Option(help: "Run the seeds in this file.")
    var seedFile: String?
    @Option(help: "Write the trace hash of each seed to this file, to compare it with another run.")
    var hashes: String?
    @Option(help: "Append a line about this campaign (date, commit, seeds, failures) to this file.")
    var ledger: String?
    @Option(help: "The commit to write in that line.")
    var commit = "unknown"
    @Flag(help: "With --seed: print each event.")
    var trace = false
    @Flag(help: "With --seed: find the few faults that are needed for the failure, and print them as a script.")
    var shrink = false
    @Option(help: ArgumentHelp("With --shrink: write that script to this file, for --scenario.", valueName: "file"))
    var save: String?
    @Flag(help: "Print how many seeds reached each coverage mark.")
    var marks = false
    @Flag(help: "Fail if fewer than one seed in a thousand reached a coverage mark.")
    var requireMarks = false
    @Option(help: ArgumentHelp("Check this history and exit. Use - for standard input.", valueName: "file"))
    var check: String?
    @Option(
        name: .customLong("scenario"), parsing: .upToNextOption,
        help:
            "Run the scenarios in these text files. --seed replaces their seeds, and one --mutant breaks a rule."
    )
    var scenarios: [String] = []
    @OptionGroup(title: "Rules broken on purpose") var mutants: MutantOptions
    @OptionGroup(title: "Crashes of one node's storage") var crashStates: CrashStateOptions
    @OptionGroup(title: "Damage of one node's disk") var bitFlips: BitFlipOptions

    func validate() throws {
        _ = try range()
        try crashStates.check()
        try bitFlips.check()
        let isForOne = !scenarios.isEmpty || seed != nil || crashStates.crashStates || bitFlips.bitFlips
        if isForOne { try mutants.checkForOne() } else { try mutants.check() }
        guard events > 0, jobs > 0 else { throw ValidationError("--events and --jobs must be above zero") }
        if let nodes, !(1...7).contains(nodes) { throw ValidationError("--nodes \(nodes) is not within 1 to 7") }
        if seed == nil, trace || shrink { throw ValidationError("--trace and --shrink need --seed N") }
        if !required.isEmpty, isForOne || check != nil || mutants.mutants {
            throw ValidationError("--with selects among the seeds of a campaign; use it with --seeds or --seed-file")
        }
        if save != nil, !shrink { throw ValidationError("--save writes the result of --shrink; pass both") }
        if save != nil, profile == .application {
            throw ValidationError("a run of an application cannot be saved; keep its seed")
        }
        if profile.isCampaign, shrink || nodes != nil || events != 10_000 {
            throw ValidationError(
                "a run of \(profile.rawValue) depends on its seed alone; leave out --shrink, --nodes and --events")
        }
        if let minutes, minutes <= 0 { throw ValidationError("--minutes \(minutes) is not above zero") }
    }

    /// Exits with 2 for invalid arguments. ArgumentParser's default is 64, from sysexits.
    static func main() async {
        do {
            var command = try parseAsRoot()
            if let simulate = command as? RaftSimulate { try await simulate.run() } else { try command.run() }
        } catch {
            guard exitCode(for: error) == .validationFailure else { exit(withError: error) }
            FileHandle.standardError.write(Data("\(fullMessage(for: error))\n".utf8))
            exit(withError: ExitCode(2))
        }
    }

    private func range() throws -> Range<UInt64> {
        let parts = seeds.components(separatedBy: "..<")
        guard parts.count == 2, let first = UInt64(parts[0]), let end = UInt64(parts[1]), first < end else {
            throw ValidationError("--seeds \(seeds) is not a range such as 0..<1000")
        }
        return first..<end
    }

    func run() async throws {
        if crashStates.crashStates {
            mutants.activate()
            guard await CrashStateCampaign(options: crashStates, jobs: jobs).run() else { throw ExitCode(1) }
            return
        }
        if bitFlips.bitFlips {
            mutants.activate()
            guard try await BitFlipCampaign(options: bitFlips, jobs: jobs).run() else { throw ExitCode(1) }
            return
        }
        if !scenarios.isEmpty {
            mutants.activate()
            guard try ScenarioFiles.run(scenarios, seed: seed) else { throw ExitCode(1) }
            return
        }
        if let check { return try CheckHistory.run(check) }
        if let seed {
            mutants.activate()
            let run = SeedRun(seed, nodes: nodes, events: events, profile: profile)
            return try OneRun(run: run).print(trace: trace, shrink: shrink, saving: save)
        }
        let mutantRun = MutantRun(events: events, nodes: nodes, profile: profile)
        if let mutant = mutants.mutantChild {
            return try await MutantCampaign.runAsChild(mutant, try range(), mutantRun, jobs: jobs)
        }
        if mutants.mutants {
            let deadline = minutes.map { Date().addingTimeInterval($0 * 60) }
            let campaign = MutantCampaign(
                options: mutants, table: try .read(), range: try range(), run: mutantRun, jobs: jobs, deadline: deadline
            )
            if try !campaign.start() { throw ExitCode(1) }
            return
        }
        let runs: any Collection<SeedRun>
        if let seedFile {
            runs = try SeedRun.list(in: seedFile)
        } else {
            runs = try range().lazy.map { SeedRun($0, nodes: nodes, events: events, profile: profile) }
        }
        let outcome = await Campaign(runs: runs, jobs: jobs, minutes: minutes, required: required).run()
        guard outcome.done > 0 || required.isEmpty else {
            let features = required.map(\.rawValue).joined(separator: " and ")
            throw ValidationError("no run has \(features); try more seeds, or another --profile or --nodes")
        }
        print(outcome.summary)
        print(outcome.livenessSummary)
        if !required.isEmpty || marks { print(outcome.featureSummary) }
        if marks || requireMarks { print(outcome.markTable) }
        if let hashes { try outcome.hashLines.write(toFile: hashes, atomically: true, encoding: .utf8) }
        if let ledger {
            try outcome.append(to: ledger, commit: commit, label: seedFile ?? "\(profile.rawValue) \(seeds)")
        }
        var hasFailed = false
        if !outcome.failed.isEmpty {
            try outcome.failureLines.write(toFile: failures, atomically: true, encoding: .utf8)
            print(
                "failing seeds are in \(failures); run one again with: raft-simulate \(outcome.failed[0].run.options) --trace"
            )
            hasFailed = true
        }
        if requireMarks, !outcome.missingMarks.isEmpty {
            print("coverage marks that too few seeds reached: \(outcome.missingMarks.joined(separator: ", "))")
            hasFailed = true
        }
        if outcome.excusesTooMany {
            print("more than 2 % of the runs have ended without checks of liveness, so they may hide a fault")
            hasFailed = true
        }
        if hasFailed { throw ExitCode(1) }
    }
}

extension RunKind: ExpressibleByArgument {}
extension SimulationProfile.Feature: ExpressibleByArgument {}
