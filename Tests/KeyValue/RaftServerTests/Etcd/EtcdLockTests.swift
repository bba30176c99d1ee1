import Raft
import RaftTransport
import TestSupport
import Testing

@testable import RaftEtcd
@testable import RaftServer

@Suite("Locks and elections of etcd's clients", .live, .timeLimit(.minutes(20)))
struct EtcdLockTests {
    /// One call of a method that waits.
    private final class Call: Sendable {
        private let responses = Locked<[[UInt8]]>([])
        private let handler = Locked<(any MessageStreamHandler)?>(nil)

        init(_ lab: EtcdLab, _ method: String, _ request: [UInt8]) throws {
            let calls = EtcdServices(lab.store, maximumTransactionCount: 128).calls
            let stream = MessageStream(lab.caller, slot: nil, on: lab.store.eventLoop) { [responses] output in
                if case .message(let message) = output { responses.withLock { $0.append(message) } }
            }
            switch try #require(calls[method]).service {
            case .waiting(let open), .stream(let open): handler.withLock { $0 = open(stream) }
            case .unary: Issue.record("\(method) does not wait")
            }
            handler.withLock { $0 }?.received(request)
        }

        var responseCount: Int { responses.withLock { $0.count } }
        /// Tells the handler that a response has left.
        func acknowledge() { handler.withLock { $0 }?.messageLeft() }
        func leave() { handler.withLock { $0 }?.ended() }

        func wait(forResponses count: Int) async throws {
            while responseCount < count { try await Task.sleep(for: .milliseconds(1)) }
        }
    }

    private static let name: [UInt8] = [10, 1, 110]
    private static let keys = EtcdKeys(queue: [110])

    /// Returns the keys of a lock or an election as soon as there are so many.
    private func keys(_ count: Int, in lab: EtcdLab) async throws -> [EtcdKeyValue] {
        while true {
            let keys = try await lab.range(Self.keys) { $0.target = .createRevision }.entries
            if keys.count == count { return keys }
            try await Task.sleep(for: .milliseconds(1))
        }
    }

    @Test("A lock passes on in the order of the calls, without those whose client has left")
    func lock() async throws {
        let lab = try await EtcdLab()
        var calls: [Call] = []
        for count in 1...3 {
            calls.append(try Call(lab, "/v3lockpb.Lock/Lock", Self.name))
            _ = try await keys(count, in: lab)
        }
        try await calls[0].wait(forResponses: 1)
        calls[1].leave()
        let left = try await keys(2, in: lab)
        #expect(calls[2].responseCount == 0 && left.allSatisfy { $0.lease != 0 })
        _ = try await lab.delete(.single(left[0].key))
        try await calls[2].wait(forResponses: 1)
        #expect(calls[1].responseCount == 0)
        await lab.stop()
    }

    @Test("Observers hear of each leader, and a leader whose lease ends makes room for the next one")
    func election() async throws {
        let lab = try await EtcdLab()
        let observer = try Call(lab, "/v3electionpb.Election/Observe", Self.name)
        let lease = try await lab.grant(seconds: 60, id: 7)
        let first = try Call(lab, "/v3electionpb.Election/Campaign", Self.name + [16, UInt8(lease.id), 26, 1, 97])
        try await first.wait(forResponses: 1)
        try await observer.wait(forResponses: 1)
        observer.acknowledge()
        let second = try Call(lab, "/v3electionpb.Election/Campaign", Self.name + [26, 1, 98])
        _ = try await keys(2, in: lab)
        #expect(second.responseCount == 0)
        let _: Int64 = try await lab.answer { lab.store.revokeLease(lease.id, for: lab.caller, answer: $0) }
        try await second.wait(forResponses: 1)
        try await observer.wait(forResponses: 2)
        observer.leave()
        await lab.stop()
    }
}
