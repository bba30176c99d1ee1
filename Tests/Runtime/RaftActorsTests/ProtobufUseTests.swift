import CProtobufSpy
import Raft
import RaftGroups
import RaftProtocol
import Testing

@testable import RaftActors
@testable import RaftTransport

/// Watches the library itself: equal bytes would also come from a codec written by hand.
@Suite("Every message between members goes through protobuf-c")
struct ProtobufUseTests {
    private struct Call: Equatable {
        var name: String
        var bytes: [UInt8]
    }

    /// The names of the messages that this test has checked.
    private let checked = Locked<Set<String>>([])

    private func watching<Value>(_ body: () throws -> Value) rethrows -> (value: Value, calls: [Call]) {
        var calls: [Call] = []
        let value = try withUnsafeMutablePointer(to: &calls) { calls in
            protobuf_spy_observe(
                { calls, name, bytes, count in
                    calls?.assumingMemoryBound(to: [Call].self).pointee.append(
                        Call(
                            name: ProtobufCodec.string(name),
                            bytes: Array(UnsafeBufferPointer(start: bytes, count: count))))
                }, calls)
            defer { protobuf_spy_observe(nil, nil) }
            return try body()
        }
        return (value, calls)
    }

    /// Checks that protobuf-c writes and reads all bytes of a message, except for the field with `entries`.
    @discardableResult
    private func check(
        _ name: String, entries: [UInt8] = [], encode: () -> [UInt8], decode: ([UInt8]) throws -> Any
    ) throws -> [Call] {
        let (bytes, packed) = watching(encode)
        let unpacked = try watching { try decode(bytes) }.calls
        let spliced: [UInt8] = entries.isEmpty ? [] : [15 << 3 | 2, UInt8(entries.count)] + entries
        #expect(packed.last?.name == name)
        #expect((packed.last?.bytes ?? []) + spliced == bytes, "\(name)")
        // A message is packed after those in its bytes fields, and unpacked before them.
        #expect(unpacked == packed.reversed())
        checked.withLock { _ = $0.insert(name) }
        return packed
    }

    private func entries(of request: PeerRequest) -> [UInt8] {
        switch request {
        case .append(let append): append.entries.flatMap(\.bytes)
        case .snapshot(let piece): piece.bytes
        case .forward(let write): write.payload
        case .vote, .heartbeat, .timeoutNow, .readIndex: []
        }
    }

    /// RaftServerTests and RuntimeTests check that the registered methods are the declared ones.
    @Test("That holds for the request and the response of each method that a member may call")
    func everyMethod() throws {
        try consensus()
        try calls()
        try otherCalls()
        let methods = (PeerMethods.all + HostMethods.all + ClientMethods.all).filter { $0.method.roles.contains(.peer) }
        try #require(methods.count > 20)
        let known = checked.withLock { $0 }.union(["Empty", "InnerResponse"])
        // Only members of the first wire version call `Backup`.
        for declared in methods {
            for message in [declared.request, declared.response] {
                #expect(
                    known.contains { message.hasSuffix("." + $0) }, "check \(message) of \(declared.method.name) here")
            }
        }
    }

    private func otherCalls() throws {
        func mapped<Message: MappedMessage>(_ message: Message) throws {
            try check("\(Message.self)", encode: message.encoded, decode: Message.init(decoding:))
        }
        let turn = RequestBackupTurnRequest(interval: .seconds(1), newestAge: nil, isWriting: true, isReady: true)
        try mapped(turn)
        try mapped(RequestBackupTurnResponse(through: 1))
        try mapped(BackupStep(group: "g", marks: [1]))
        try mapped(KnownGroups(names: ["g"], hosts: [1]))
        try check(
            "Shipment", encode: DeliverRequest(batches: [], forwards: true).encoded,
            decode: DeliverRequest.init(decoding:))
        try check("MoveTicket", encode: { MoveTicket(number: 1).encoded }, decode: MoveTicket.init(decoding:))
        try check("MarksResponse", encode: { MarksResponse(marks: [1]).encoded }, decode: MarksResponse.init(decoding:))
        try check(
            "ReleaseResponse", encode: { ReleaseResponse(outline: [1]).encoded },
            decode: ReleaseResponse.init(decoding:))
        try check(
            "HelloRefusal", encode: { HelloRefusal.removed.encoded }, decode: { HelloRefusal(decoding: $0) as Any })
        let report = OldMember(2, end: .at(LogID(term: 1, index: 2)))
        try check("MemberReport", encode: { report.encoded }, decode: { try OldMember(2, decoding: $0) })
        let lists = RevocationExchange.Message(version: 1, lists: [2])
        try check("Revocations", encode: { lists.encoded }, decode: RevocationExchange.Message.decode)
    }

    @Test("On nodes and on hosts, only the entries are spliced in and out")
    func consensus() throws {
        for message in try HostCodecTests.samples() {
            let body: [Call]
            switch message {
            case .request(_, let request):
                body = try check("PeerRequest", entries: entries(of: request)) {
                    PeerCodec.encode(request)
                } decode: {
                    try PeerCodec.decodeRequest($0)
                }
            case .reply(_, let reply):
                body = try check("PeerReply", encode: { PeerCodec.encode(reply) }, decode: PeerCodec.decodeReply)
            case .open(_, let hello), .opened(_, let hello):
                body = try check("Hello", encode: { PeerCodec.encode(hello) }, decode: PeerCodec.decodeHello)
            case .credit: body = []
            case .beat: body = [Call(name: "Beat", bytes: [])]
            case .close: body = [Call(name: "Close", bytes: [])]
            case .ask: body = [Call(name: "Question", bytes: [])]
            case .answer: body = [Call(name: "Answer", bytes: [])]
            }
            let calls = try check(
                "Batch", encode: { HostCodec.encode([message]) }, decode: { try HostCodec.decode($0) })
            #expect(calls.map(\.name) == body.map(\.name) + ["Batch"])
        }
    }

    @Test("So do the calls of one host's program at another, and the pieces of a backup")
    func calls() throws {
        let session = SessionRequest(session: SessionID(1), sequence: 2, lowestUnanswered: 1)
        let propose = ProposeRequest(command: [1], session: session, forwards: true)
        let ask = AskRequest(name: "q", query: [2], consistency: .atLeast(3), known: [4])
        let envelope = InGroupRequest(group: "g", method: 1, request: propose.encoded())
        let piece = SnapshotPiece(manifest: try HostCodecTests.manifest(), offset: 0, bytes: [5])
        try check("ProposeRequest", encode: propose.encoded, decode: ProposeRequest.init(decoding:))
        try check(
            "ProposeResponse", encode: ProposeResponse(output: [1]).encoded, decode: ProposeResponse.init(decoding:))
        try check("AskRequest", encode: ask.encoded, decode: AskRequest.init(decoding:))
        try check(
            "AskResponse", encode: AskResponse(answer: [1], index: 2).encoded, decode: AskResponse.init(decoding:))
        let commands = ProposeBatchRequest(commands: [[1], []], sessions: [session, session], keys: [[2], [3]])
        let queries = AskBatchRequest(names: ["q", "r"], queries: [[2], []], consistency: .noOlderThan(.seconds(1)))
        let results = BatchResponse(
            results: [.success([1]), .failure(RPCStatus(refusing: "no")), .success([])], rest: 7)
        try check("ProposeBatchRequest", encode: commands.encoded, decode: ProposeBatchRequest.init(decoding:))
        try check("AskBatchRequest", encode: queries.encoded, decode: AskBatchRequest.init(decoding:))
        try check("BatchResponse", encode: results.encoded, decode: BatchResponse.init(decoding:))
        try check("ReadRestRequest", encode: ReadRestRequest(rest: 7).encoded, decode: ReadRestRequest.init(decoding:))
        #expect(try ProposeBatchRequest(decoding: commands.encoded()) == commands)
        #expect(try AskBatchRequest(decoding: queries.encoded()) == queries)
        #expect(try BatchResponse(decoding: results.encoded()) == results)
        try check("InGroupRequest", encode: envelope.encoded, decode: InGroupRequest.init(decoding:))
        try check("InGroupRequest") {
            InGroupRequest.adding(generation: 7, to: [])
        } decode: {
            try InGroupRequest(decoding: $0)
        }
        try check("ReadSnapshotResponse", encode: piece.encoded) { try SnapshotPiece(decoding: $0, at: 0) }
    }
}
