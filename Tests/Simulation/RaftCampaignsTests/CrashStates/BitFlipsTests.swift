import TestSupport
import Testing

@testable import RaftCampaigns

@Suite("A flipped bit on a member's disk", .heavy)
struct BitFlipsTests {
    @Test("Every kind of file is among those that Tests/Programs/LongRuns damages")
    func kinds() throws {
        let files = try BitFlips().files()
        for kind in ["vote", "identity", "log/", "snapshots/"] {
            #expect(files.contains { $0.name.hasPrefix(kind) }, "no \(kind) among \(files.map(\.name))")
        }
    }

    @Test("A missing file has no bits to flip")
    func nothing() throws {
        #expect(try BitFlips().run("nothing", .stopped).placeCount == 0)
    }
}
