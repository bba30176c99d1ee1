import Foundation

/// A test that takes minutes in a debug build. These tests are a program, because Swift Testing cannot be linked with the
/// static release build that ships. Arguments select those with one of them in their title.
@main
struct LongRun: Sendable {
    let title: String
    let body: @Sendable () throws -> Void

    init(_ title: String, _ body: @escaping @Sendable () throws -> Void) { (self.title, self.body) = (title, body) }

    static func main() {
        let words = CommandLine.arguments.dropFirst()
        let chosen = (ofClusters + ofKeyValue).filter { run in
            words.isEmpty || words.contains { run.title.contains($0) }
        }
        var failedCount = 0
        for run in chosen {
            do {
                try run.body()
                print("passed: \(run.title)")
            } catch {
                print("FAILED: \(run.title): \(error)")
                failedCount += 1
            }
        }
        print("\(chosen.count - failedCount) passed, \(failedCount) failed")
        exit(failedCount > 0 || chosen.isEmpty ? 1 : 0)
    }
}

struct Failure: Error, CustomStringConvertible { let description: String }

func require(_ condition: Bool, _ problem: @autoclosure () -> String) throws {
    guard condition else { throw Failure(description: problem()) }
}

/// Adds the seed to any error.
func forSeeds(_ seeds: some Sequence<UInt64>, _ body: (UInt64) throws -> Void) throws {
    for seed in seeds {
        do { try body(seed) } catch { throw Failure(description: "seed \(seed): \(error)") }
    }
}
