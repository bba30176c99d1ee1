import TestSupport
import Testing

@testable import RaftCampaigns

@Suite("All states that a crash may leave on a node's disk", .heavy)
struct CrashStatesTests {
    @Test(
        "In every state the node starts, no acknowledged write is lost, and the store works",
        arguments: CrashScript.allCases)
    func slice(script: CrashScript) {
        let report = CrashStates(script, steps: script == .foundings ? 3 : 16, limit: 250, recoveryCount: 4).run()
        #expect(report.faults.isEmpty, "\(report.faults.prefix(3))")
        #expect(report.imageCount > 200, "\(report.imageCount) states")
        #expect(report.startCount >= 200 && report.secondStartCount > 50)
    }

    @Test(
        "Every script detects a disk that only pretends to sync", arguments: CrashScript.allCases,
        SimulatedDisk.EmptySyncs.allCases)
    func lyingDisk(script: CrashScript, syncs: SimulatedDisk.EmptySyncs) {
        var states = CrashStates(script, steps: 1, limit: 400, recoveryCount: 0)
        states.emptySyncs = syncs
        #expect(!states.run().faults.isEmpty)
    }
}
