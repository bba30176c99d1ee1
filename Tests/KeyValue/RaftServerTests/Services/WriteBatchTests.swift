import Foundation
import Raft
import RaftClient
import RaftKeyValue
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

@Suite("Batches of writes at the server", .live, .timeLimit(.minutes(20)))
struct WriteBatchTests {
    private typealias Answer = Result<[UInt8], RPCStatus>

    private func put(_ key: String, in session: SessionRequest? = nil) -> [UInt8] {
        PutRequest(key: Array(key.utf8), value: [1], session: session).encoded()
    }

    private func send(_ requests: [[UInt8]], as method: RaftTransport.Method = ClientMethods.put, to lab: EtcdLab)
        async throws
        -> [Answer]
    {
        let batch = WriteBatchRequest(method, requests: requests.map { $0[...] })
        return try BatchResponse(decoding: await lab.call(ClientMethods.writeBatch, batch.encoded(), by: "a")).results
    }

    private func put(_ keys: [String], on connection: RPCConnection) async throws -> [RPCStatus.Code] {
        let batch = WriteBatchRequest(ClientMethods.put, requests: keys.map { put($0)[...] })
        let response = try await connection.call(ClientMethods.writeBatch, batch.encoded(), timeout: .seconds(600))
        return codes(try BatchResponse(decoding: response).results)
    }

    private func codes(_ answers: [Answer]) -> [RPCStatus.Code] {
        answers.map { if case .failure(let status) = $0 { status.code } else { .ok } }
    }

    @Test("Each write has its own revision, limits, permission and session")
    func ownResults() async throws {
        let lab = try await EtcdLab()
        let puts = try await send([put("a"), put("b"), put("a")], to: lab).map { try PutResult(decoding: $0.get()) }
        #expect(puts.map(\.previousRevision) == [nil, nil, puts[0].revision] && Set(puts.map(\.revision)).count == 3)

        let mixed = try await send([put(""), put(String(repeating: "k", count: 600)), [0xFF], put("c")], to: lab)
        #expect(codes(mixed) == [.invalidArgument, .ok, .invalidArgument, .ok])

        let delete = DeleteRequest(key: Array("b".utf8)).encoded()
        let deleted = try await send([delete, delete], as: ClientMethods.delete, to: lab)
        #expect(try deleted.map { try DeleteResult(decoding: $0.get()).previousRevision } == [puts[1].revision, nil])

        try await lab.change(.setPrefix(user: "a", Array("a/".utf8), .readWrite), .enforce(true))
        #expect(codes(try await send([put("a/1"), put("b/1"), put("a/2")], to: lab)) == [.ok, .permissionDenied, .ok])

        let session = try await lab.registerSession(of: "a")
        let once = [1, 2].map { put("a/3", in: SessionRequest(session: session, sequence: $0, lowestUnanswered: 1)) }
        let first = try await send(once, to: lab)
        #expect(try await send(once, to: lab) == first)
        #expect(try await lab.call(ClientMethods.put, once[1], by: "a") == first[1].get())
        await lab.stop()
    }

    @Test("Without permissions too, a repeated put of a session gets its first result, alone and beside new puts")
    func plainSession() async throws {
        let lab = try await EtcdLab()
        let session = try await lab.registerSession(of: "a")
        let puts = [1, 2, 3].map { put("a", in: SessionRequest(session: session, sequence: $0, lowestUnanswered: 1)) }
        let first = try await lab.call(ClientMethods.put, puts[0], by: "a")
        let batch = try await send([puts[0], puts[1], put("b"), puts[1], puts[2]], to: lab).map { try $0.get() }
        #expect(batch[0] == first)
        #expect(batch[3] == batch[1])
        #expect(try PutResult(decoding: batch[4]).previousRevision == PutResult(decoding: batch[1]).revision)
        #expect(try await lab.call(ClientMethods.put, puts[2], by: "a") == batch[4])

        let ended = SessionRequest(session: SessionID(session.rawValue + 1000), sequence: 1, lowestUnanswered: 1)
        let mixed = try await send([put("c", in: ended), put("d")], to: lab)
        let refusal = #expect(throws: RPCStatus.self) { try mixed[0].get() }
        #expect(refusal?.detail?.kind == .sessionExpired)
        #expect(codes(mixed)[1] == .ok)
        await lab.stop()
    }

    @Test("A follower tells each write that it had no effect")
    func follower() async throws {
        let labs = try await EtcdLab.pair()
        let answers = try await send([put("a"), put("b")], to: labs[1])
        #expect(answers.count == 2)
        for answer in answers {
            let status = #expect(throws: RPCStatus.self) { try answer.get() }
            #expect(status?.detail?.kind == .notLeader && status?.detail?.outcome == .nothingHappened)
        }
        for lab in labs { await lab.stop() }
    }

    @Test("A batch that is empty, too long, of another method or with a large write is refused as a whole")
    func malformed() {
        let large = ArraySlice<UInt8>(repeating: 0, count: WriteBatchRequest.maximumRequestBytes + 1)
        let batches = [
            WriteBatchRequest(ClientMethods.put, requests: []),
            WriteBatchRequest(ClientMethods.put, requests: Array(repeating: [], count: 257)),
            WriteBatchRequest(ClientMethods.writeBatch, requests: [[]]),
            WriteBatchRequest(ClientMethods.put, requests: [[], large]),
        ]
        for batch in batches { #expect(throws: RPCStatus.self) { try WriteBatchRequest(decoding: batch.encoded()) } }
    }

    @Test("A batch with any byte changed or cut off gets an answer, and the node goes on")
    func damaged() async throws {
        let lab = try await EtcdLab()
        let session = SessionRequest(session: try await lab.registerSession(of: "a"), sequence: 1, lowestUnanswered: 1)
        for last in [put("b"), put("b", in: session)] {
            let valid = WriteBatchRequest(ClientMethods.put, requests: [put("a")[...], last[...]]).encoded()
            for position in valid.indices {
                _ = try? await lab.call(ClientMethods.writeBatch, Array(valid[..<position]), by: "a")
                for byte: UInt8 in [0, 3, 0xFF] {
                    var changed = valid
                    changed[position] = byte
                    _ = try? await lab.call(ClientMethods.writeBatch, changed, by: "a")
                }
            }
        }
        #expect(codes(try await send([put("a"), put("b")], to: lab)) == [.ok, .ok])
        await lab.stop()
    }

    @Test("The audit log has each refused write of a batch, with its caller")
    func audit() async throws {
        let lab = try ServiceLab()
        let path = lab.directory.file("audit.jsonl")
        var configuration = try lab.configuration()
        configuration.audit = path
        try await lab.withService(configuration) { service, _ in
            let admin = try lab.client("admin", service)
            try await admin.changeAccess(.setPrefix(user: "c", Array("c/".utf8), .readWrite), timeout: .seconds(600))
            try await admin.changeAccess(.enforce(true), timeout: .seconds(600))
            await admin.close()
            let connection = try await lab.connection(service)
            #expect(try await put(["x", "c/1", "y"], on: connection) == [.permissionDenied, .ok, .permissionDenied])
            await connection.close()
        }
        let records = try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n").map {
            try #require(try JSONSerialization.jsonObject(with: Data($0.utf8)) as? [String: Any])
        }
        let refusals = records.filter { $0["identity"] as? String == "raft://test/client/c" }
        let expected = ["x", "y"].map { "permission denied: c may not write the key \"\($0)\"" }
        #expect(refusals.compactMap { $0["action"] as? String }.sorted() == expected)
        #expect(refusals.allSatisfy { $0["address"] != nil && $0["serial"] != nil })
    }

    @Test("Each write counts towards the calls of its identity, until the batch is answered")
    func quota() async throws {
        let lab = try ServiceLab()
        var configuration = try lab.configuration()
        configuration.limits.maximumCallsInFlightPerCaller = 3
        try await lab.withService(configuration) { service, client in
            let connection = try await lab.connection(service)
            for _ in 1...2 {
                #expect(try await put(["a", "b", "c"], on: connection) == [.ok, .ok, .ok])
                #expect(try await put(["a", "", "c"], on: connection) == [.ok, .invalidArgument, .ok])
                let status = await #expect(throws: RPCStatus.self) {
                    try await put(["x", "x", "x", "x"], on: connection)
                }
                #expect(status?.code == .resourceExhausted)
            }
            await connection.close()
            #expect(try await client.get("x", timeout: .seconds(600)) == nil)
        }
    }

    @Test("The metrics count each write of a batch under its own method")
    func metrics() async throws {
        let lab = try ServiceLab()
        try await lab.withService(nil) { service, client in
            _ = try await client.put([1], [0], timeout: .seconds(600))
            func putCount() -> UInt64 { service.base.shared.server.calls { $0 == ClientMethods.put }.answeredCount }
            let before = putCount()
            let connection = try await lab.connection(service)
            _ = try await put(["a", "", "b"], on: connection)
            #expect(putCount() == before + 2)
            await connection.close()
        }
    }

    @Test("Many concurrent writes of a client are each applied once")
    func wholeWay() async throws {
        try await ServiceLab().withService(nil) { _, client in
            let first = try await client.put([1], [0], timeout: .seconds(600))
            let puts = try await withThrowingTaskGroup(of: PutResult.self) { group in
                for _ in 0..<300 { group.addTask { try await client.put([1], [0], timeout: .seconds(600)) } }
                return try await group.reduce(into: [first]) { $0.append($1) }.sorted { $0.revision < $1.revision }
            }
            #expect(puts.dropFirst().compactMap(\.previousRevision) == puts.dropLast().map(\.revision))
        }
    }
}
