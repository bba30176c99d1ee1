import CEtcdProtos
import CProtobufC
import Testing

@testable import RaftEtcd
@testable import RaftTransport

@Suite("Leases that a client keeps alive on a stream")
struct KeepAliveTests {
    @Test("An unknown lease has a time of 0, and the stream ends after the last answer")
    func unknown() throws {
        let backend = MemoryBackend()
        let caller = EtcdCaller(try Principal(cluster: "c", role: .client, name: "a"), timeout: nil)
        backend.grantLease(EtcdLeaseGrant(seconds: 30, id: 7), for: caller) { _ in }
        let sent = Sent()
        let session = KeepAliveSession(try sent.stream(), backend)
        session.received([8, 7])
        session.received([8, 9])
        let answers = try sent.messages.map { message in
            try ProtobufCodec.decode(message, unpack: etcd__lease_keep_alive_response__unpack) {
                [$0.pointee.id, $0.pointee.ttl]
            }
        }
        #expect(answers == [[7, 30], [9, 0]])
        #expect(sent.end == nil)
        session.receivedAll()
        #expect(sent.end == .some(nil))
    }
}
