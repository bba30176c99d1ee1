import Raft
import Testing

@Suite("What a command declares")
struct ReplicatedCommandTests {
    private struct Plain: ReplicatedCommand, Codable {}
    private struct Right: ReplicatedCommand, Codable { var requiredVersion: UInt32 { 1 } }
    private struct Untyped: ReplicatedCommand, Codable { var requiredVersion = 2 }
    private struct Static: ReplicatedCommand, Codable { static let requiredVersion: UInt32 = 3 }
    private struct StaticUntyped: ReplicatedCommand, Codable { static let requiredVersion = 4 }

    @Test("A required version counts although it is static, or an Int")
    func requiredVersion() {
        let commands: [any ReplicatedCommand] = [Plain(), Right(), Untyped(), Static(), StaticUntyped()]
        #expect(commands.map { $0.requiredVersion } == [0, 1, 2, 3, 4])
        #expect(commands.count { $0.requiredVersion > 0 } == 4)
    }
}
