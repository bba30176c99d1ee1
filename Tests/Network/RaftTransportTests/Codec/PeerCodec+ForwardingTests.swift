import Raft
import Testing

@testable import RaftTransport

@Suite("Encoding of forwarded writes")
struct PeerCodecForwardingTests {
    private func across(_ reply: ForwardReply) throws -> ForwardReply? {
        guard case .forward(let got) = try PeerCodec.decodeReply(PeerCodec.encode(.forward(reply))) else { return nil }
        return got
    }

    @Test("A result of any length survives encoding and decoding")
    func results() throws {
        for count in [0, 1, 40_000, 3 << 20] {
            let reply = ForwardReply(id: UInt64(count), result: .success(Array(repeating: 7, count: count)))
            #expect(try across(reply) == reply)
        }
    }

    private static func batch(ends: [Int], kind: ForwardRequest.Kind = .command) -> PeerRequest {
        var request = ForwardRequest(sender: 2, id: 7, kind: kind, payload: [1, 2, 3])
        request.ends = ends
        return .forward(request)
    }

    @Test("The largest batch and its outputs keep their boundaries, also around empty parts")
    func batches() throws {
        let ends = Array(repeating: 0, count: 253) + [1, 3, 3]
        #expect(try PeerCodec.decodeRequest(PeerCodec.encode(Self.batch(ends: ends))) == Self.batch(ends: ends))
        var reply = ForwardReply(id: 7, result: .success([1, 2, 3]))
        reply.ends = ends
        #expect(try across(reply) == reply)
    }

    @Test("A request can ask for its command's entry, and the reply names it")
    func entry() throws {
        var request = ForwardRequest(sender: 2, id: 7, kind: .command, payload: [1])
        request.wantsEntry = true
        #expect(try PeerCodec.decodeRequest(PeerCodec.encode(.forward(request))) == .forward(request))
        var reply = ForwardReply(id: 7, result: .success([1]))
        reply.entry = LogID(term: Term(1 << 40), index: LogIndex(1 << 50))
        #expect(try across(reply) == reply)
    }

    @Test("Ends that do not divide the bytes are refused", arguments: [[3], [1, 2], [1, 4], [2, 1, 3], [4, 3]])
    func wrongEnds(_ ends: [Int]) {
        #expect(throws: RPCStatus.self) { try PeerCodec.decodeRequest(PeerCodec.encode(Self.batch(ends: ends))) }
        var reply = ForwardReply(id: 7, result: .success([1, 2, 3]))
        reply.ends = ends
        #expect(throws: RPCStatus.self) { try across(reply) }
    }

    @Test("Operations on sessions are never a batch")
    func sessionBatch() {
        let bytes = PeerCodec.encode(Self.batch(ends: [1, 3], kind: .session))
        #expect(throws: RPCStatus.self) { try PeerCodec.decodeRequest(bytes) }
    }

    @Test("A hello offers batches, but a program's own transport does not pass the offer on")
    func offer() throws {
        let hello = Hello(
            cluster: "test", node: 2, incarnation: Incarnation(rawValue: 1), bootstrap: nil, configuration: .zero)
        let bytes = PeerCodec.encode(hello)
        #expect(
            PeerCodec.abilities(hello: bytes).takesForwardedBatches
                && !PeerCodec.abilities(hello: []).takesForwardedBatches)
        #expect(try !PeerCodec.decodeHello(bytes).takesForwardedBatches)
    }

    @Test("Every possible error of a write survives encoding, with its outcome and the leader")
    func errors() throws {
        for code in RaftError.Code.ofWrites {
            for outcome in [RaftError.Outcome.nothingHappened, .unknown] {
                for leader in [nil, LeaderHint(id: 3, address: nil), LeaderHint(id: 3, address: "c.example:7001")] {
                    let reply = ForwardReply(
                        id: 9, result: .failure(RaftError(code, "what and why", outcome: outcome, leader: leader)))
                    #expect(try across(reply) == reply)
                }
            }
        }
    }

    @Test("An error that no write can cause is decoded as an unknown outcome")
    func unknownCode() throws {
        let reply = ForwardReply(id: 9, result: .failure(RaftError(.alreadyInitialized, "odd")))
        guard case .failure(let error)? = try across(reply)?.result else {
            Issue.record("no error")
            return
        }
        #expect(error.code == .outcomeUnknown && error.outcome == .unknown)
    }

    @Test("A long text is cut once, and stays the same when it is sent again")
    func longText() throws {
        let long = String(repeating: "ä", count: 4000)
        let reply = ForwardReply(id: 9, result: .failure(RaftError(.overloaded, long)))
        let once = try #require(try across(reply))
        guard case .failure(let error) = once.result else {
            Issue.record("no error")
            return
        }
        #expect(error.message.utf8.count == 2048 && long.hasPrefix(error.message))
        #expect(try across(once) == once)
    }

    @Test("A leader hint with an impossible address is refused, because clients would get it")
    func longAddress() throws {
        let reply = ForwardReply(
            id: 9,
            result: .failure(
                RaftError(.notLeader, "", leader: LeaderHint(id: 3, address: String(repeating: "a", count: 1025)))))
        let error = #expect(throws: RPCStatus.self) { _ = try across(reply) }
        #expect(error?.code == .invalidArgument)
    }

    @Test("A timeout is rounded up to milliseconds and limited to a year")
    func timeouts() throws {
        for (timeout, expected) in [
            (.nanoseconds(1), .milliseconds(1)), (.milliseconds(5), .milliseconds(5)), (.seconds(-3), .zero),
            (.seconds(Int64.max), .seconds(366 * 86_400)),
        ] as [(Duration, Duration)] {
            let request = ForwardRequest(sender: 2, id: 1, kind: .command, timeout: timeout, payload: [1])
            guard case .forward(let got) = try PeerCodec.decodeRequest(PeerCodec.encode(.forward(request))) else {
                Issue.record("no forward")
                return
            }
            #expect(got.timeout == expected)
        }
    }
}
