import ArgumentParser
import Foundation
import RaftCampaigns

/// Runs scenarios from text files, one after another.
enum ScenarioFiles {
    /// - Parameter seed: Replaces the seed of each scenario.
    /// - Returns: Whether all scenarios passed.
    static func run(_ paths: [String], seed: UInt64?) throws -> Bool {
        var failedCount = 0
        for path in paths {
            do {
                let text = try read(path)
                let scenario = try Scenario(name: path, text: text)
                let report = try scenario.run(seed: seed, making: SeedRun.again)
                print("\(path): \(report.events) events in \(report.virtualTime) of virtual time")
            } catch let failure as ScenarioFailure {
                print(failure)
                failedCount += 1
            }
        }
        print("\(paths.count) scenarios, \(failedCount) failed")
        return failedCount == 0
    }

    private static func read(_ path: String) throws -> String {
        do { return try String(contentsOf: URL(filePath: path), encoding: .utf8) } catch {
            throw ValidationError("\(path) cannot be read: \(error.localizedDescription)")
        }
    }
}

extension MutantOptions {
    /// - Throws: If more than one mutant is given, or if this build has none.
    func checkForOne(areBuilt: Bool = MutantSwitch.areBuilt) throws {
        guard !mutants, !kept, !keep, mutant.count <= 1 else {
            throw ValidationError(
                "--scenario, --seed, --crash-states and --bit-flips accept at most one --mutant, and neither --mutants, --kept nor --keep"
            )
        }
        guard let wanted = mutant.first else { return }
        guard areBuilt else { throw ValidationError(Self.refusal) }
        guard try MutantTable.read().all.contains(where: { $0.name == wanted }) else {
            throw ValidationError("--mutant \(wanted) does not exist; \(MutantTable.path) has the names")
        }
    }

    /// Activates the chosen mutant, if any. Must be called before anything runs.
    func activate() {
        if let name = mutant.first { MutantSwitch.activate?(name) }
    }
}
