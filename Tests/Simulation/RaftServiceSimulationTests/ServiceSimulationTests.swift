import RaftSimulation
import TestSupport
import Testing

@testable import RaftServiceSimulation

// Random seeds need the optimized simulator: see .ci/checks/simulation.
@Suite("The simulation of a service", .heavy)
struct ServiceSimulationTests {
    @Test("A backup under load restores all acknowledged transfers")
    func restore() throws {
        #expect(try ServiceSimulation(seed: 0).run([Restore.self]).acknowledged > 0)
    }

    @Test("A restore that is repeated host by host gives one service")
    func repeatedRestore() throws {
        #expect(try ServiceSimulation(seed: 0).run([RepeatedRestore.self]).acknowledged > 0)
    }

    @Test("Without a time and a first meeting, it does not", .exhaustive)
    func repeatedRestoreOfLastRelease() throws {
        struct Unguarded: Episode {
            let world: ServiceWorld
            func run() throws { try RepeatedRestore(world: world).run(asLastRelease: true) }
        }
        let violation = #expect(throws: Violation.self) { try ServiceSimulation(seed: 0).run([Unguarded.self]) }
        #expect(violation?.invariant == "M9")
    }

    @Test(
        "No forgotten version, forgotten requiredVersion or reverted message gets into the log of a host that lacks it",
        .exhaustive)
    func slips() throws {
        struct AllSlips: Episode {
            let world: ServiceWorld
            func run() throws {
                for feature in [Kiosk.Feature.coupon, .note, .coupon] {
                    try ReleaseSlip(world: world).run(changing: feature)
                }
            }
        }
        #expect(try ServiceSimulation(seed: 0).run([AllSlips.self]).acknowledged > 0)
    }

    @Test("Effects are given up at every step of a rollout with a held version", .exhaustive)
    func heldRelease() throws {
        #expect(try ServiceSimulation(seed: 0).run([HeldRelease.self]).acknowledged > 0)
    }

    @Test("A key keeps its value although replicas and builds request different effects")
    func unstableEffects() throws {
        #expect(try ServiceSimulation(seed: 0).run([UnstableEffects.self]).acknowledged > 0)
    }

    @Test("Batches that are split, repeated and cut by elections apply each message once")
    func batches() throws {
        // The episode counts these cases, and throws if it misses one.
        #expect(try ServiceSimulation(seed: 0).run([BrokenBatches.self]).acknowledged > 0)
    }
}
