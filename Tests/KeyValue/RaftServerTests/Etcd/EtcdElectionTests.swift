import Raft
import RaftEtcd
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

@Suite("Clients of etcd while members disagree", .live, .timeLimit(.minutes(20)))
struct EtcdElectionTests {
    @Test("Requests wait until a leader is elected")
    func election() async throws {
        let network = LocalNetwork()
        let first = try await EtcdLab(id: 1, of: [1, 2], on: network)
        let (answers, note) = AsyncStream.makeStream(of: RPCStatus?.self)
        first.store.put(EtcdPutRequest(key: [1], value: [1]), for: first.caller) { note.yield($0.failure) }
        first.store.range(EtcdRangeRequest(.single([1])), for: first.caller) { note.yield($0.failure) }
        first.store.keepLeaseAlive(77, for: first.caller) { note.yield($0.failure) }

        let second = try await EtcdLab(id: 2, of: [1, 2], on: network)
        for await failure in answers.prefix(3) { #expect(failure == nil) }
        await first.stop()
        await second.stop()
    }

    @Test("Without a majority, requests fail after a limited time")
    func noMajority() async throws {
        let lab = try await EtcdLab(id: 1, of: [1, 2], on: LocalNetwork())
        var caller = lab.caller
        caller.timeout = .milliseconds(100)
        let impatient = caller
        await #expect(throws: EtcdError.noLeader) {
            let _: EtcdPutResponse = try await lab.answer {
                lab.store.put(EtcdPutRequest(key: [1], value: [1]), for: impatient, answer: $0)
            }
        }
        await lab.stop()
    }

    @Test("Each member can read a revision that another one has named, also from its own state")
    func revisionsOfOthers() async throws {
        let labs = try await EtcdLab.pair()
        for number in 0..<100 as Range<UInt8> {
            let revision = try await labs[0].put([1], [number]).revision
            for lab in labs {
                let read = try await lab.range(.single([1])) {
                    $0.revision = revision
                    $0.isSerializable = true
                }
                #expect(read.entries.map(\.value) == [[number]])
            }
        }
        for lab in labs { await lab.stop() }
    }
}

extension Result {
    fileprivate var failure: Failure? { if case .failure(let error) = self { error } else { nil } }
}
