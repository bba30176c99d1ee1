import CEtcdProtos
import Testing

@testable import RaftEtcd
@testable import RaftTransport

private let put = #"{"request_put":{"key":"YQ=="}}"#
private func nested(_ success: String) -> String { #"{"request_txn":{"success":[\#(success)]}}"# }

@Suite("Requests that etcd refuses without looking at its state")
struct RequestTests {
    private func transaction(_ text: String, maximumCount: Int = 128) throws -> EtcdTransaction {
        var reader = JSONReader(Array(text.utf8))
        let bytes = try reader.next(MessageShape(etcd__txn_request__init)) ?? []
        return try EtcdTransaction(decoding: bytes, maximumCount: maximumCount)
    }

    @Test("Nested transactions share the maximum number of operations, and may not be nested too deeply")
    func limits() throws {
        let text = #"{"success":[\#(nested(put))]}"#
        _ = try transaction(text, maximumCount: 2)
        #expect(throws: EtcdError.tooManyOperations) { try transaction(text, maximumCount: 1) }
        var deep = ""
        for _ in 0..<EtcdTransaction.maximumDepth - 1 { deep = nested(deep) }
        _ = try transaction(#"{"success":[\#(deep)]}"#)
        #expect(throws: RPCStatus.self) { try transaction(#"{"success":[\#(nested(deep))]}"#) }
    }

    @Test("A field with number 0 does not hide how deeply a transaction is nested")
    func fieldZero() throws {
        func transaction(levels: Int) -> [UInt8] {
            func field(_ number: UInt8, _ message: [UInt8]) -> [UInt8] {
                // Field 0, whose number fills two bytes, with the value 0. Then this message with its length in two bytes.
                [128, 0, 0, number << 3 | 2, UInt8(message.count & 127) | 128, UInt8(message.count >> 7)] + message
            }
            return levels == 1 ? [] : field(2, field(4, transaction(levels: levels - 1)))
        }
        let deepest = EtcdTransaction.maximumDepth
        _ = try EtcdTransaction(decoding: transaction(levels: deepest), maximumCount: 128)
        #expect(throws: RPCStatus.self) {
            try EtcdTransaction(decoding: transaction(levels: deepest + 1), maximumCount: 128)
        }
    }

    @Test("Empty keys and contradictory options have the errors that clients compare")
    func texts() {
        #expect(throws: EtcdError.emptyKey) { try EtcdRangeRequest(decoding: []) }
        #expect(throws: EtcdError.emptyKey) { try EtcdDeleteRequest(decoding: []) }
        // key, value and ignore_value; key, lease and ignore_lease
        #expect(throws: EtcdError.valueProvided) { try EtcdPutRequest(decoding: [10, 1, 97, 18, 1, 98, 40, 1]) }
        #expect(throws: EtcdError.leaseProvided) { try EtcdPutRequest(decoding: [10, 1, 97, 24, 7, 48, 1]) }
        #expect(throws: EtcdError.invalidSortOption) { try EtcdRangeRequest(decoding: [10, 1, 97, 40, 9]) }
        #expect(throws: EtcdError.keyNotFound) { try transaction(#"{"success":[{}]}"#) }
        #expect(EtcdError.emptyKey.message == "etcdserver: key is not provided")
        #expect(EtcdError.leaseNotFound.code == .notFound)
    }
}
