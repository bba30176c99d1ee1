import RaftTransport
import Testing

@testable import RaftProcess

@Suite("Connection limits and open files")
struct ConnectionRoomTests {
    @Test("The connection limit shrinks if the process may open only a few files, but never to zero")
    func fits() throws {
        let usual = TransportLimits()
        let expected = [1 << 20: 4096, 4352: 4096, 4351: 4095, 1024: 768, 100: 18, 1: 2]
        for (openFiles, connections) in expected {
            let limits = ConnectionBudget.fit(usual, into: openFiles)
            #expect(limits.maximumConnections == connections)
            try limits.validate()
        }
    }
}
