import Raft
import RaftTransport
import Testing

@testable import RaftClient

@Suite("The client protocol")
struct ClientProtocolTests {
    @Test("Requests survive encoding and decoding")
    func requests() throws {
        let big = [UInt8](repeating: 7, count: 1_572_864)
        for value in [[], [0, 255], big] {
            let put = PutRequest(key: [0, 1], value: value)
            #expect(try PutRequest(decoding: put.encoded()) == put)
        }
        let delete = DeleteRequest(key: [9])
        #expect(try DeleteRequest(decoding: delete.encoded()) == delete)
        for expectation in [.absent, .value([]), .value(big), .revision(0), .revision(.max)] as [KeyExpectation] {
            let swap = CompareAndSwapRequest(key: [1], expectation: expectation, value: [2])
            #expect(try CompareAndSwapRequest(decoding: swap.encoded()) == swap)
        }
        for consistency in [.linearizable, .local] as [Consistency] {
            let get = GetRequest(key: [1], consistency: consistency)
            #expect(try GetRequest(decoding: get.encoded()) == get)
            for upTo in [nil, [], [5, 0]] as [[UInt8]?] {
                let range = RangeRequest(from: [1], upTo: upTo, limit: 17, consistency: consistency)
                #expect(try RangeRequest(decoding: range.encoded()) == range)
            }
        }
        #expect(try StatusRequest(decoding: StatusRequest().encoded()) == StatusRequest())
    }

    @Test("Responses survive encoding and decoding")
    func responses() throws {
        for previous in [nil, 3] as [UInt64?] {
            let put = PutResult(revision: 4, previousRevision: previous)
            #expect(try PutResult(decoding: put.encoded()) == put)
            for revision in [nil, 5] as [UInt64?] {
                let delete = DeleteResult(revision: revision, previousRevision: previous)
                #expect(try DeleteResult(decoding: delete.encoded()) == delete)
                let swap = SwapResult(revision: revision, previousRevision: previous)
                #expect(try SwapResult(decoding: swap.encoded()) == swap)
            }
        }
        for found in [
            nil, KeyValue(key: [7], value: [], revision: 1),
            KeyValue(key: [7], value: [0, 255], revision: .max, created: 3, version: 9),
        ] {
            let get = GetResponse(found: found)
            #expect(try GetResponse(decoding: get.encoded(), key: [7]) == get)
        }
        let entries = (0..<1000).map {
            KeyValue(
                key: [1, UInt8($0 & 255)], value: [UInt8](repeating: 3, count: $0), revision: UInt64($0 + 1),
                created: 1, version: 7)
        }
        for page in [
            KeyValuePage(entries: [], hasMore: false), KeyValuePage(entries: entries, hasMore: true),
            KeyValuePage(entries: [KeyValue(key: [], value: [], revision: 0)], hasMore: false),
        ] {
            #expect(try KeyValuePage(decoding: page.encoded()) == page)
        }
    }

    @Test("A transaction and its result survive encoding and decoding, and unreadable ones are refused")
    func transactions() throws {
        let transaction = KeyValueTransaction(
            if: [.absent([1])], then: [.put(key: [1], value: [2])], else: [.get([1]), .delete(KeyRange())])
        let session = SessionRequest(session: SessionID(4), sequence: 2, lowestUnanswered: 1)
        for request in [TxnRequest(transaction, forwards: true), TxnRequest(transaction, session: session)] {
            #expect(try TxnRequest(decoding: request.encoded()) == request)
        }
        let result = TransactionResult(succeeded: true, revision: 9, results: [.put(previous: nil)])
        #expect(try TransactionResult(decoding: result.encoded()) == result)
        for bytes in [[], [0xFF], [0x0A, 1, 2]] as [[UInt8]] {
            #expect(throws: RPCStatus.self) { try TxnRequest(decoding: bytes) }
            #expect(throws: RPCStatus.self) { try TransactionResult(decoding: bytes) as TransactionResult }
        }
    }

    @Test("Invalid bytes are refused as the caller's error and never trap")
    func hostile() {
        let good = RangeRequest(from: [1], upTo: [2], limit: 3, consistency: .local).encoded()
        for count in 0..<good.count { _ = try? RangeRequest(decoding: Array(good[..<count])) }
        for bytes in [[0xFF], [0x0A, 0xFF, 0xFF, 0xFF, 0xFF, 0x07]] as [[UInt8]] {
            #expect(throws: RPCStatus.self) { try PutRequest(decoding: bytes) }
            #expect(throws: RPCStatus.self) { try KeyValuePage(decoding: bytes) }
            #expect(throws: RPCStatus.self) { try MemberStatus(decoding: bytes) }
        }
        let swap = #expect(throws: RPCStatus.self) { try CompareAndSwapRequest(decoding: [0x0A, 1, 97]) }
        #expect(swap?.code == .invalidArgument)
        #expect(throws: RPCStatus.self) { try GetRequest(decoding: [0x0A, 1, 97, 0x10, 9]) }
    }
}
