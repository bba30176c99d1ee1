import Raft
import Testing

@testable import RaftEtcd
@testable import RaftTransport

@Suite("Locks and campaigns that wait for their turn")
struct QueuedCallTests {
    private let backend = MemoryBackend()
    private let caller: EtcdCaller

    init() throws {
        caller = EtcdCaller(try Principal(cluster: "c", role: .client, name: "a"), timeout: nil)
        for lease in Int64(10)...12 { backend.grantLease(EtcdLeaseGrant(seconds: 30, id: lease), for: caller) { _ in } }
    }

    /// One call, and what it was answered.
    private struct Call {
        let sent = Sent()
        let session: QueuedCall

        init(_ backend: MemoryBackend, lease: Int64, campaign value: String? = nil) throws {
            let isLock = value == nil
            session = QueuedCall(
                try sent.stream(), backend, isLock ? QueueRequest.decodeLock : QueueRequest.decodeCampaign
            ) { place, header in place.key + [UInt8(header.revision)] }
            var request = WireWriter()
            request.put(1, "n")
            request.put(2, lease)
            request.put(3, value ?? "")
            session.received(request.bytes)
        }

        var isWaiting: Bool { sent.end == nil && sent.messages.isEmpty }
        /// The key and the revision of the answer.
        var answer: [UInt8]? { sent.end == .some(nil) && sent.messages.count == 1 ? sent.messages[0] : nil }
        var error: RPCStatus? { sent.end ?? nil }
    }

    private func delete(_ key: String) {
        backend.deleteRange(EtcdDeleteRequest(.single(Array(key.utf8))), for: caller) { _ in }
    }

    /// Returns the answer of the store.
    private func ask<Value: Sendable>(_ ask: (@escaping @Sendable (Result<Value, RPCStatus>) -> Void) -> Void) throws
        -> Value
    {
        let answer = Locked<Result<Value, RPCStatus>?>(nil)
        ask { result in answer.withLock { $0 = result } }
        return try #require(answer.withLock { $0 }).get()
    }

    private var keys: [String] {
        get throws {
            try ask { backend.range(EtcdRangeRequest(.from([0])), for: caller, answer: $0) }.entries
                .map { String(decoding: $0.key, as: UTF8.self) }
        }
    }

    @Test("The oldest key has the lock, and each deletion wakes only the next caller")
    func order() throws {
        let calls = try (Int64(10)...12).map { try Call(backend, lease: $0) }
        #expect(calls[0].answer == Array("n/a".utf8) + [2])
        #expect(calls[1].isWaiting && calls[2].isWaiting)
        #expect(try keys == ["n/a", "n/b", "n/c"])
        #expect(backend.watches.map(\.request.keys) == [.single(Array("n/a".utf8)), .single(Array("n/b".utf8))])
        delete("n/a")
        #expect(calls[1].answer == Array("n/b".utf8) + [5], "the revision is that of the end of the wait")
        #expect(calls[2].isWaiting)
        delete("n/b")
        #expect(calls[2].answer != nil && backend.watches.allSatisfy(\.isCancelled))
    }

    @Test("A client that leaves takes its key with it, and the caller behind it waits for the one before")
    func left() throws {
        let calls = try (Int64(10)...12).map { try Call(backend, lease: $0) }
        calls[1].session.ended()
        #expect(try keys == ["n/a", "n/c"])
        #expect(calls[2].isWaiting)
        #expect(backend.watches.last?.request.keys == .single(Array("n/a".utf8)))
        calls[0].session.ended()
        #expect(try keys == ["n/a", "n/c"], "a lock stays after the end of its call")
        delete("n/a")
        #expect(calls[2].answer != nil)
    }

    @Test("A client that leaves while its key is being created takes it along, but not the key of an earlier call")
    func leftEarly() throws {
        for keysAfterwards in [[], ["n/a"]] {
            if !keysAfterwards.isEmpty { #expect(try Call(backend, lease: 10).answer != nil) }
            backend.holdTransactions()
            let call = try Call(backend, lease: 10)
            call.session.ended()
            #expect(try keys == ["n/a"])
            backend.answerTransactions()
            #expect(try keys == keysAfterwards && call.sent.messages.isEmpty)
        }
    }

    @Test("A client that has the lock keeps it when another call with the same lease ends early")
    func leftAgain() throws {
        _ = try Call(backend, lease: 10)
        backend.holdTransactions()
        let call = try Call(backend, lease: 10)
        backend.answerTransactions(1)
        #expect(call.isWaiting, "its turn is being checked")
        call.session.ended()
        backend.answerTransactions()
        #expect(try keys == ["n/a"])
    }

    @Test("Calls with the same lease are one, and the last campaign sets the value")
    func sameLease() throws {
        for _ in 0..<2 { #expect(try Call(backend, lease: 10).answer == Array("n/a".utf8) + [2]) }
        delete("n/a")
        #expect(try Call(backend, lease: 10, campaign: "x").answer == Array("n/a".utf8) + [4])
        #expect(try Call(backend, lease: 10, campaign: "y").answer == Array("n/a".utf8) + [4])
        let found = try ask { backend.leader(of: Array("n".utf8), for: caller, answer: $0) }
        #expect(found.leader?.value == Array("y".utf8))
    }

    @Test("Nobody wins with a key that is gone")
    func expired() throws {
        _ = try Call(backend, lease: 10)
        let lock = try Call(backend, lease: 11)
        let campaign = try Call(backend, lease: 12, campaign: "x")
        delete("n/b")
        delete("n/c")
        delete("n/a")
        #expect(lock.error == RPCStatus(.unknown, "mutex: session is expired"))
        #expect(campaign.error == RPCStatus(.unknown, "election: not leader"))
    }

    @Test("Without a lease the server grants one, and an unknown lease has etcd's error")
    func leases() throws {
        #expect(try Call(backend, lease: 0).answer != nil)
        #expect(try ask { backend.leases(for: caller, answer: $0) }.count == 4)
        #expect(try Call(backend, lease: 99).error == RPCStatus(.unknown, "etcdserver: requested lease not found"))
        #expect(try Call(backend, lease: -1).error == RPCStatus(.unknown, "etcdserver: requested lease not found"))
    }

    @Test("A call goes on after a time without a leader, and ends after other errors without a key")
    func interrupted() throws {
        _ = try Call(backend, lease: 10)
        let call = try Call(backend, lease: 11)
        backend.watches[0].observer.watchEnded(.failed(EtcdError.stopped))
        #expect(call.isWaiting && backend.watches.count == 2)
        backend.watches[1].observer.watchEnded(.compacted(first: 9))
        #expect(call.isWaiting && backend.watches.count == 3)
        backend.watches[2].observer.watchEnded(.failed(EtcdError.tooManyRequests))
        #expect(call.error == RPCStatus(.unknown, "etcdserver: too many requests"))
        #expect(try keys == ["n/a"])
    }
}
