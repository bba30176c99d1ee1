import RaftTransport
import Testing

@testable import RaftNodes

/// RuntimeTests run whole nodes.
@Suite("The commands of a call")
struct AdmittedBatchTests {
    @Test("A later refusal lands at the position that its command has in the call")
    func positions() {
        let commands = [UInt8(1), 2].map { EncodedCommand(slice: [$0], requiredVersion: 0, session: nil) }
        let early = RPCStatus(refusing: "early")
        let late = RPCStatus(refusing: "late")
        let batch = AdmittedBatch(commands: commands, refusals: [nil, early, nil]).refusing([nil, late])
        #expect(batch.refusals == [nil, early, late])
        #expect(batch.commands.count == 1)
    }
}
