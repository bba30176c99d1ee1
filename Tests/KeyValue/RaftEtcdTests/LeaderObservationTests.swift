import CEtcdProtos
import CProtobufC
import Testing

@testable import RaftEtcd
@testable import RaftTransport

@Suite("Clients that observe an election")
struct LeaderObservationTests {
    private let backend = MemoryBackend()
    private let sent = Sent()
    private let session: LeaderObservation
    private let caller: EtcdCaller

    init() throws {
        caller = EtcdCaller(try Principal(cluster: "c", role: .client, name: "a"), timeout: nil)
        session = LeaderObservation(try sent.stream(), backend)
    }

    private func put(_ key: String, _ value: String) {
        backend.put(EtcdPutRequest(key: Array(key.utf8), value: Array(value.utf8)), for: caller) { _ in }
    }

    private func delete(_ key: String) {
        backend.deleteRange(EtcdDeleteRequest(.single(Array(key.utf8))), for: caller) { _ in }
    }

    /// Each value with the revision of its response.
    private var seen: [String] {
        get throws {
            try sent.messages.map { message in
                try ProtobufCodec.decode(message, unpack: etcd__leader_response__unpack) {
                    let value = String(decoding: ProtobufCodec.bytes($0.pointee.kv.pointee.value), as: UTF8.self)
                    return "\(value)@\($0.pointee.header.pointee.revision)"
                }
            }
        }
    }

    @Test("They hear of the first leader, of what it proclaims, and of the next one")
    func leaders() throws {
        session.received([10, 1, 110])
        put("other", "x")
        #expect(sent.messages.isEmpty)
        put("n/1", "a")
        put("n/2", "b")
        put("n/1", "c")
        #expect(try seen == ["a@3", "c@5"])
        for _ in 0..<2 { session.messageLeft() }
        delete("n/1")
        #expect(try seen == ["a@3", "c@5", "b@6"])
        session.ended()
        #expect(!backend.watches.contains { !$0.isCancelled })
    }

    @Test("A slow client hears only of the leader at the time when it has read everything else")
    func slow() throws {
        for key in 1...3 { put("n/\(key)", "\(key)") }
        session.received([10, 1, 110])
        for key in 1...2 { delete("n/\(key)") }
        #expect(try seen == ["1@4"])
        session.messageLeft()
        #expect(try seen == ["1@4", "3@6"])
        put("n/3", "x")
        #expect(backend.watches.last?.consumedBytes == 0)
        for _ in 0..<2 { session.messageLeft() }
        #expect(backend.watches.last?.consumedBytes == 1)
    }

    @Test("Nothing is lost or repeated after a time without a leader of the cluster")
    func interrupted() throws {
        put("n/1", "a")
        session.received([10, 1, 110])
        put("n/1", "b")
        backend.watches[0].observer.watchEnded(.failed(EtcdError.stopped))
        #expect(backend.watches.last?.request.startRevision == 4)
        put("n/1", "c")
        #expect(try seen == ["a@2", "b@3", "c@4"])
        backend.watches[1].observer.watchEnded(.failed(EtcdError.tooManyRequests))
        #expect(sent.end == .some(RPCStatus(.unknown, "etcdserver: too many requests")))
    }
}
