import Raft
import RaftProtocol
import RaftTransport
import Testing

/// The bytes follow Protos.
@Suite("The messages of batches")
struct BatchMessageTests {
    private let number = SessionRequest(session: SessionID(7), sequence: 5, lowestUnanswered: 4)

    @Test("Each part goes into the field that the protocol names")
    func fields() throws {
        let commands = ProposeBatchRequest(commands: [[1, 2], []], sessions: [number, number])
        #expect(commands.encoded() == [10, 2, 1, 2, 10, 0, 18, 6, 7, 5, 4, 7, 5, 4])
        #expect(try ProposeBatchRequest(decoding: commands.encoded()) == commands)

        let queries = AskBatchRequest(names: ["", "é"], queries: [[1], [2]], consistency: .local)
        #expect(queries.encoded() == [10, 0, 10, 2, 195, 169, 18, 1, 1, 18, 1, 2, 24, 1])
        #expect(try AskBatchRequest(decoding: queries.encoded()) == queries)

        let results = BatchResponse(results: [.success([9]), .failure(RPCStatus(.unknown, "a"))], rest: 3)
        #expect(results.encoded() == [10, 1, 9, 10, 0, 18, 7, 8, 1, 16, 2, 26, 1, 97, 25, 3, 0, 0, 0, 0, 0, 0, 0])
        #expect(try BatchResponse(decoding: results.encoded()) == results)

        var envelope = InGroupRequest(group: "g", method: 300, request: [0])
        #expect(envelope.encoded() == [10, 1, 103, 16, 172, 2, 26, 1, 0])
        let bytes = InGroupRequest.adding(generation: 8, to: envelope.encoded())
        envelope.generation = 8
        #expect(try InGroupRequest(decoding: bytes) == envelope)
    }

    @Test("The ids of entries are asked for and named in fields of their own")
    func ids() throws {
        let id = LogID(term: 2, index: 9)
        let single = ProposeRequest(command: [1], session: nil, forwards: false, wantsID: true)
        #expect(single.encoded() == [10, 1, 1, 24, 1])
        #expect(try ProposeRequest(decoding: single.encoded()) == single)
        #expect(ProposeResponse(output: [1], id: id).encoded() == [10, 1, 1, 16, 2, 24, 9])
        #expect(try ProposeResponse(decoding: [10, 1, 1, 16, 2, 24, 9]).id == id)
        #expect(try ProposeResponse(decoding: [10, 1, 1]).id == nil)

        let commands = ProposeBatchRequest(commands: [[1]], sessions: [number], wantsIDs: true)
        #expect(commands.encoded() == [10, 1, 1, 18, 3, 7, 5, 4, 24, 1])
        #expect(try ProposeBatchRequest(decoding: commands.encoded()) == commands)
        let results = BatchResponse(results: [.success([1]), .success([])], ids: [id, nil])
        #expect(results.encoded() == [10, 1, 1, 10, 0, 34, 4, 2, 9, 0, 0])
        #expect(try BatchResponse(decoding: results.encoded()) == results)
        #expect(throws: RPCStatus.self) { try BatchResponse(decoding: [10, 1, 1, 34, 1, 2]) }
    }

    @Test("No decoded command begins at index 0, as in the log")
    func slices() throws {
        let bytes = ProposeBatchRequest(commands: [[1], [2]], sessions: [number, number]).encoded()
        #expect(try ProposeBatchRequest(decoding: bytes).commands.allSatisfy { $0.startIndex > 0 })
    }

    @Test("Lists that are too long, or do not match, are refused")
    func refusals() {
        let many = [[UInt8]](repeating: [], count: ClientMethods.maximumBatchCount + 1)
        for names in [[], many.map { _ in "q" }] {
            let request = AskBatchRequest(names: names, queries: names.isEmpty ? [[]] : many, consistency: .local)
            #expect(throws: RPCStatus.self) { try AskBatchRequest(decoding: request.encoded()) }
        }
        for bytes in [BatchResponse(results: many.map { .success($0) }).encoded(), [10, 0, 18, 2, 8, 1]] {
            #expect(throws: RPCStatus.self) { try BatchResponse(decoding: bytes) }
        }
    }
}
