import Raft
import RaftTransport
import TestSupport
import Testing

@testable import RaftClient

@Suite("Keys and values as text", .live, .timeLimit(.minutes(20)))
struct TextTests {
    @Test("Text is sent as its UTF-8 bytes, and comes back as text")
    func text() async throws {
        let cluster = FakeCluster()
        cluster.node("a") { method, request, _ throws(RPCStatus) in
            if method == ClientMethods.get {
                let key = try GetRequest(decoding: request).key
                return GetResponse(found: KeyValue(key: key, value: Array("größe".utf8), revision: 3)).encoded()
            }
            let put = try PutRequest(decoding: request)
            return PutResult(revision: UInt64(put.key.count), previousRevision: UInt64(put.value.count)).encoded()
        }
        let client = cluster.client(["a"])
        #expect(try await client.put("ä", "abc") == PutResult(revision: 2, previousRevision: 3))
        let found = try await client.get("ä")
        #expect(found?.keyText == "ä" && found?.valueText == "größe")
        #expect(KeyExpectation.text("ä") == .value([0xC3, 0xA4]))
        #expect(KeyRange(prefix: "a") == KeyRange(prefix: [97]))
        // An argument that could become either is still bytes, as it was before there was text.
        #expect(try await client.put(.init("ä".utf8), .init([1, 2])).previousRevision == 2)
    }

    @Test("Without an endpoint, or with a certificate that is not there, the client says so")
    func refusals() async throws {
        let files = TLSFiles(certificate: "/nowhere/c.pem", key: "/nowhere/k.pem", ca: "/nowhere/ca.pem")
        for (endpoints, code) in [([], RaftError.Code.invalidConfiguration), (["127.0.0.1:9"], .transport)] {
            let error = await #expect(throws: RaftError.self) {
                try await withKeyValueClient(endpoints: endpoints, tls: files) { _ in }
            }
            #expect(error?.code == code)
        }
    }
}
