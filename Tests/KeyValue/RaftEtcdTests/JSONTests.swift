import CEtcdProtos
import Raft
import Testing

@testable import RaftEtcd
@testable import RaftTransport

@Suite("Messages as JSON")
struct JSONTests {
    private func read(_ text: String, _ shape: MessageShape) throws -> [UInt8]? {
        var reader = JSONReader(Array(text.utf8))
        return try reader.next(shape)
    }

    private func print(_ message: [UInt8], _ shape: MessageShape) -> String {
        var printer = JSONPrinter()
        printer.put(message[...], shape)
        return String(decoding: printer.bytes, as: UTF8.self)
    }

    @Test("Bytes are Base64 with both alphabets, numbers may be strings, and names may be in camel case")
    func range() throws {
        let shape = MessageShape(etcd__range_request__init)
        for text in [
            #"{"key":"+/8=","range_end":"AA==","limit":"5","serializable":true,"sort_target":"MOD"}"#,
            #" { "rangeEnd" : "AA" , "key" : "-_8" , "limit" : 5 , "serializable" : true, "sortTarget" : 3 } "#,
        ] {
            let request = try EtcdRangeRequest(decoding: try #require(try read(text, shape)))
            #expect(request.keys == .from([0xFB, 0xFF]))
            #expect(request.limit == 5 && request.isSerializable && request.target == .modRevision)
        }
    }

    @Test("If a name is repeated, its last value counts")
    func repeated() throws {
        let text = #"{"key":"YQ==","serializable":true,"limit":"5","serializable":false,"limit":0}"#
        let message = try #require(try read(text, MessageShape(etcd__range_request__init)))
        let request = try EtcdRangeRequest(decoding: message)
        #expect(!request.isSerializable && request.limit == 0)
    }

    @Test("A transaction as Patroni sends it is understood")
    func transaction() throws {
        let text = """
            {"compare": [{"target": "CREATE", "create_revision": "0", "key": "YQ=="}],
             "success": [{"request_put": {"key": "YQ==", "value": "Yg==", "lease": "77"}}],
             "failure": [{"request_txn": {"success": [{"request_range": {"key": "YQ=="}}]}}], "retry": null}
            """
        let request = try #require(try read(text, MessageShape(etcd__txn_request__init)))
        let transaction = try EtcdTransaction(decoding: request, maximumCount: 128)
        #expect(transaction.comparisons == [EtcdComparison(.single([97]), .createRevision(0))])
        var put = EtcdPutRequest(key: [97], value: [98])
        put.lease = 77
        #expect(transaction.success == [.put(put)])
        #expect(
            transaction.failure == [.transaction(EtcdTransaction(success: [.range(EtcdRangeRequest(.single([97])))]))])
    }

    @Test("Unknown fields and null are skipped, whatever they contain")
    func unknown() throws {
        let text = #"{"a":[1,-2.5e3,{"b":[true,false,null,"\"]}"]},[]],"key":"YQ==","value":null,"c":{}}"#
        let request = try EtcdPutRequest(
            decoding: try #require(try read(text, MessageShape(etcd__put_request__init))))
        #expect(request == EtcdPutRequest(key: [97], value: []))
    }

    @Test("A body that is not JSON for its request is refused with the reason")
    func malformed() throws {
        let shape = MessageShape(etcd__range_request__init)
        #expect(try read("  ", shape) == nil)
        for text in [
            "x", "{", #"{"key"}"#, #"{"key":"A"}"#, #"{"key":"A*=="}"#, #"{"key":5}"#, #"{"limit":1.5}"#,
            #"{"limit":"9223372036854775808"}"#, #"{"serializable":1}"#, #"{"sort_order":"UP"}"#, #"{"key":"\ud800"}"#,
            #"{"a":"#, "{\"a\":" + String(repeating: "[", count: 100_000),
        ] {
            #expect(throws: RPCStatus.self) { try read(text, shape) }
        }
    }

    @Test("A response has numbers as strings, lists once, and no default values")
    func printed() {
        let header = EtcdHeader(clusterID: .max, memberID: 1, revision: 9, term: 2)
        let entry = EtcdKeyValue(key: [97], value: [98, 99], createRevision: 5, modRevision: 9, version: 2)
        let response = EtcdRangeResponse(revision: 9, entries: [entry, EtcdKeyValue(key: [100])], count: 2)
        #expect(
            print(header.response(response), MessageShape(etcd__range_response__init))
                == #"{"header":{"cluster_id":"18446744073709551615","member_id":"1","revision":"9","raft_term":"2"},"kvs":[{"key":"YQ==","create_revision":"5","mod_revision":"9","version":"2","value":"YmM="},{"key":"ZA=="}],"count":"2"}"#
        )
        let deletion = EtcdEvent(isDeletion: true, EtcdKeyValue(key: [97], modRevision: 9))
        let watch = WatchResponse(id: 0, cancelReason: "a \"b\"\n", events: [deletion])
        #expect(
            print(watch.encoded(header.at(0)), MessageShape(etcd__watch_response__init))
                == #"{"header":{"cluster_id":"18446744073709551615","member_id":"1","raft_term":"2"},"cancel_reason":"a \"b\"\n","events":[{"type":"DELETE","kv":{"key":"YQ==","mod_revision":"9"}}]}"#
        )
    }

    @Test("Base64 can be read back for every length")
    func base64() {
        for count in 0..<10 {
            let bytes = (0..<count).map { UInt8(truncatingIfNeeded: $0 * 37 + 200) }
            var text: [UInt8] = []
            Base64.encode(bytes[...], into: &text)
            #expect(text.count % 4 == 0 && Base64.decode(text) == bytes)
        }
        #expect(Base64.decode(Array("YQ===".utf8)) == nil && Base64.decode(Array("Y".utf8)) == nil)
    }
}
