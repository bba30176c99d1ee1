import Raft
import Testing

@testable import RaftApplication

@Suite("A probe leaves no trace in the process that serves")
struct DecoderProbeTests {
    private struct Locking: Decodable {
        static let callCount = Locked(0)

        init(from decoder: any Decoder) throws {
            _ = Self.callCount.withLock { count in
                count += 1
                return try? decoder.singleValueContainer().decode(String.self)
            }
        }
    }

    private struct Trapping: Decodable {
        init(from decoder: any Decoder) { precondition(!decoder.codingPath.isEmpty) }
    }

    @Test("A decoder that holds a lock is understood, and the lock stays free")
    func lock() {
        #expect(DecoderProbe.firstRequest(of: Locking.self) == .value(String.self))
        #expect(Locking.callCount.withLock { $0 } == 0)
    }

    @Test("A decoder that traps is only unchecked")
    func trap() { #expect(DecoderProbe.firstRequest(of: Trapping.self) == .unknown) }
}
