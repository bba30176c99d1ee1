import Raft
import Testing

@testable import RaftTransport

@Suite("The peer codec")
struct PeerCodecTests {
    static func batch(_ first: LogIndex, term: Term, _ payloads: [[UInt8]]) -> EntryBatch {
        var builder = EntryBatch.Builder(first: first, term: term)
        for payload in payloads { builder.append(.command, payload) }
        return builder.finish()!
    }

    static let requests: [PeerRequest] = {
        let batches = [
            batch(8, term: 3, [[1, 2, 3], []]), batch(10, term: 4, [[UInt8](repeating: 7, count: 100_000)]),
        ]
        var requests: [PeerRequest] = []
        for value in [1, 300, UInt64.max] {
            for phase in [VoteRequest.Phase.preVote, .vote] {
                for isTransfer in [false, true] {
                    requests.append(
                        .vote(
                            VoteRequest(
                                phase: phase, term: Term(value), candidate: NodeID(value),
                                lastLog: LogID(term: Term(value), index: LogIndex(value)), round: value,
                                isTransfer: isTransfer)))
                }
            }
            requests.append(
                .heartbeat(
                    HeartbeatRequest(
                        term: Term(value), leader: NodeID(value), stream: StreamID(rawValue: value), round: value,
                        commit: LogIndex(value), leaderCommit: LogIndex(value))))
            var question = ReadIndexRequest(term: Term(value), asker: NodeID(value), id: value)
            requests.append(.readIndex(question))
            question.incarnation = Incarnation(rawValue: value)
            requests.append(.readIndex(question))
            var order = TimeoutNowRequest(
                term: Term(value), leader: NodeID(value), lastLog: LogID(term: Term(value), index: LogIndex(value)))
            requests.append(.timeoutNow(order))
            order.isRequested = true
            requests.append(.timeoutNow(order))
            requests.append(
                .append(
                    AppendRequest(
                        term: Term(value), leader: NodeID(value), stream: StreamID(rawValue: value), sequence: 9,
                        previous: LogID(term: Term(value), index: LogIndex(value)), leaderCommit: LogIndex(value),
                        entries: [])))
        }
        requests.append(
            .append(
                AppendRequest(
                    term: 4, leader: 1, stream: StreamID(rawValue: 9), sequence: 9, previous: LogID(term: 3, index: 7),
                    leaderCommit: 5, entries: batches)))
        for (kind, timeout) in [
            (ForwardRequest.Kind.command, Duration?.none), (.sessionCommand, .zero), (.session, .milliseconds(1500)),
        ] {
            requests.append(
                .forward(
                    ForwardRequest(
                        sender: 2, id: .max, kind: kind, onlyInTerm: timeout == nil ? nil : 0, timeout: timeout,
                        caller: kind == .session
                            ? nil
                            : ForwardedCaller(
                                identity: "raft://test/client/app", method: "raft.client.v1.KeyValue/Put"),
                        payload: kind == .command ? [] : Array(0...255))))
        }
        // All fields are zero: an empty body is not a missing one.
        requests.append(
            .vote(VoteRequest(phase: .preVote, term: 0, candidate: 1, lastLog: .zero, round: 0)))
        return requests
    }()

    static let replies: [PeerReply] = [0, 1, 300, UInt64.max].flatMap { value -> [PeerReply] in
        let id = LogID(term: Term(value), index: LogIndex(value))
        let outcomes: [AppendReply.Outcome] = [
            .accepted(through: LogIndex(value)), .conflict(previous: LogIndex(value), hint: id), .rejected,
        ]
        return outcomes.map {
            .append(AppendReply(term: Term(value), stream: StreamID(rawValue: value), sequence: 9, outcome: $0))
        }
            + [false, true].flatMap { flag -> [PeerReply] in
                [
                    .vote(VoteReply(phase: .vote, round: value, term: Term(value), isGranted: flag)),
                    .vote(VoteReply(phase: .preVote, round: value, term: Term(value), isGranted: flag)),
                    .heartbeat(
                        HeartbeatReply(
                            term: Term(value), stream: StreamID(rawValue: value), round: value, isRejected: flag,
                            isFull: !flag)),
                ]
            }
    }

    @Test("An acknowledgement keeps its waiver of a commit notice")
    func waiver() throws {
        var reply = AppendReply(term: 1, stream: StreamID(rawValue: 2), sequence: 3, outcome: .accepted(through: 4))
        reply.waivesNotice = true
        #expect(try PeerCodec.decodeReply(PeerCodec.encode(.append(reply))) == .append(reply))
    }

    @Test("Every request survives encoding and decoding")
    func requestsRoundTrip() throws {
        for request in Self.requests {
            #expect(try PeerCodec.decodeRequest(PeerCodec.encode(request)) == request)
        }
    }

    @Test("Every reply survives encoding and decoding")
    func repliesRoundTrip() throws {
        for reply in Self.replies { #expect(try PeerCodec.decodeReply(PeerCodec.encode(reply)) == reply) }
    }

    @Test("What goes through a neighbour survives encoding and decoding: entries, snapshots, and the request for them")
    func neighbours() throws {
        var append = AppendRequest(
            term: 4, leader: 1, stream: StreamID(rawValue: 9), sequence: 9, previous: LogID(term: 3, index: 7),
            leaderCommit: 5, entries: [Self.batch(8, term: 4, [[UInt8](repeating: 7, count: 100_000)])])
        for count in [1, 2, 50] as [UInt64] {
            append.relayTargets = (1...count).map {
                .init(node: NodeID($0), stream: StreamID(rawValue: UInt64.max - $0), sequence: $0 << 40)
            }
            #expect(try PeerCodec.decodeRequest(PeerCodec.encode(.append(append))) == .append(append))
        }
        append.relayTargets = []
        append.relay = 300
        guard case .append(let carried) = try PeerCodec.decodeRequest(PeerCodec.encode(.append(append))) else {
            return #expect(Bool(false), "not an append")
        }
        #expect(carried == append && carried.relay == 300 && PeerRequest.append(carried).sender == 300)

        let manifest = SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 5), number: 7), last: LogID(term: 3, index: 9),
            configuration: try ClusterConfiguration(voters: [.init(id: 1, address: "a:1", zone: "paris")]),
            configurationID: LogID(term: 0, index: 1), bootstrap: 9, byteCount: 3, checksum: 1)
        var piece = SnapshotRequest(
            term: 3, leader: 1, stream: StreamID(rawValue: 4), manifest: manifest, offset: 0, checksum: 2,
            bytes: [1, 2, 3])
        piece.relay = 2
        #expect(try PeerCodec.decodeRequest(PeerCodec.encode(.snapshot(piece))) == .snapshot(piece))

        var heartbeat = HeartbeatRequest(
            term: 3, leader: 1, stream: StreamID(rawValue: 4), round: 5, commit: 6, leaderCommit: 7)
        heartbeat.snapshotFor = .init(node: 8, stream: StreamID(rawValue: 9), least: 0)
        heartbeat.outvoted = StateDigest(index: 7, value: .max)
        heartbeat.asksWhoIsReached = true
        heartbeat.missingLinks = [BrokenLink(from: 2, to: 300)]
        heartbeat.stored = (1...255).map {
            StoredIndex(node: NodeID($0), incarnation: Incarnation(rawValue: .max - $0), index: LogIndex($0 << 40))
        }
        #expect(try PeerCodec.decodeRequest(PeerCodec.encode(.heartbeat(heartbeat))) == .heartbeat(heartbeat))
    }

    @Test("A heartbeat reply names the sender's zone, of any valid length, and what the sender can do")
    func places() throws {
        for zone in [nil, "a", "zürich", String(repeating: "x", count: 63), String(repeating: "é", count: 32)] {
            for flag in [false, true] {
                var reply = HeartbeatReply(
                    term: 3, stream: StreamID(rawValue: 4), round: 5, isRejected: false, zone: zone,
                    acceptsRelayed: flag)
                reply.neededState = 7
                reply.lastApplied = zone.map { _ in flag ? 9 : 0 }
                reply.pauseMilliseconds = 450
                (reply.writeMilliseconds, reply.failedLinkCount) = (510, 2)
                reply.missingPeers = flag ? [2, 300] : []
                reply.roundTrips = flag ? [1: .zero, 7: .microseconds(61_234)] : [:]
                reply.isTrapped = flag
                reply.declinesLeadership = flag
                reply.isWitness = !flag
                reply.digest = StateDigest(index: 6, value: 7)
                reply.digest?.scope = flag ? 8 : 0
                reply.reached = flag ? [1, 300, NodeID(.max)] : []
                #expect(try PeerCodec.decodeReply(PeerCodec.encode(.heartbeat(reply))) == .heartbeat(reply))
            }
        }
        let long = HeartbeatReply(
            term: 3, stream: StreamID(rawValue: 4), round: 5, isRejected: false, zone: String(repeating: "x", count: 65)
        )
        #expect(throws: RPCStatus.self) { try PeerCodec.decodeReply(PeerCodec.encode(.heartbeat(long))) }
        var crowded = HeartbeatReply(term: 3, stream: StreamID(rawValue: 4), round: 5, isRejected: false)
        crowded.reached = (0...ClusterConfiguration.maximumMemberCount).map { NodeID(UInt64($0 + 1)) }
        #expect(throws: RPCStatus.self) { try PeerCodec.decodeReply(PeerCodec.encode(.heartbeat(crowded))) }
    }

    @Test("A hello message survives encoding and decoding, also from a new node without a history")
    func helloRoundTrip() throws {
        let histories = [nil, ClusterHistory(id: 1, isCommitted: false), ClusterHistory(id: .max, isCommitted: true)]
        let versions = [SupportedVersions(), .init(cluster: .places, application: 1), .init(application: .max)]
        for ((bootstrap, history), versions) in zip(zip([nil, 0, UInt64.max], histories), versions) {
            var hello = Hello(
                cluster: "prod", node: 3, incarnation: Incarnation(rawValue: 7), bootstrap: bootstrap,
                configuration: LogID(term: 4, index: 99), history: history)
            hello.versions = versions
            hello.isWitness = bootstrap != nil
            #expect(try PeerCodec.decodeHello(PeerCodec.encode(hello)) == hello)
        }
    }

    @Test("The entries of an append arrive with the same bytes, and several batches as one")
    func entries() throws {
        let batches = [Self.batch(1, term: 1, [[1], [2, 3]]), Self.batch(3, term: 2, [[4]])]
        let request = AppendRequest(
            term: 2, leader: 1, stream: StreamID(rawValue: 1), sequence: 9, previous: .zero, leaderCommit: 0,
            entries: batches)
        guard case .append(let got) = try PeerCodec.decodeRequest(PeerCodec.encode(.append(request))) else {
            Issue.record("not an append")
            return
        }
        #expect(got.entries.count == 1)
        #expect(Array(got.entries[0].bytes) == batches.flatMap { Array($0.bytes) })
    }

    @Test("Truncated or changed bytes never trap: they are refused or decoded as a request")
    func hostile() {
        var generator = SplitMix(state: 4711)
        for request in Self.requests {
            let good = Array(PeerCodec.encode(request).prefix(300))
            for length in 0..<good.count { _ = try? PeerCodec.decodeRequest(Array(good[..<length])) }
            for _ in 0..<300 {
                var bytes = good
                for _ in 0..<Int.random(in: 1...4, using: &generator) {
                    bytes[Int.random(in: bytes.indices, using: &generator)] = .random(in: 0 ... .max, using: &generator)
                }
                _ = try? PeerCodec.decodeRequest(bytes)
                _ = try? PeerCodec.decodeReply(bytes)
                _ = try? PeerCodec.decodeHello(bytes)
            }
        }
        for _ in 0..<3000 {
            let bytes = (0..<Int.random(in: 0...80, using: &generator)).map { _ in
                UInt8.random(in: 0 ... .max, using: &generator)
            }
            _ = try? PeerCodec.decodeRequest(bytes)
            _ = try? PeerCodec.decodeReply(bytes)
            _ = try? PeerCodec.decodeHello(bytes)
        }
    }

    /// An append of one entry, changed by `change`.
    private func append(_ change: (inout AppendRequest) -> Void) -> [UInt8] {
        var request = AppendRequest(
            term: 4, leader: 1, stream: StreamID(rawValue: 9), sequence: 9, previous: LogID(term: 3, index: 7),
            leaderCommit: 5,
            entries: [Self.batch(8, term: 4, [[1, 2, 3]])])
        change(&request)
        return PeerCodec.encode(.append(request))
    }

    private func reason(_ bytes: [UInt8]) -> String {
        do throws(RPCStatus) {
            return "accepted: \(try PeerCodec.decodeRequest(bytes))"
        } catch {
            return error.message
        }
    }

    @Test("Entries that do not fit the append are refused with the reason")
    func entriesThatDoNotFit() {
        var flipped = append { _ in }
        flipped[flipped.count - 1] ^= 1
        #expect(reason(flipped).contains("checksum"))
        #expect(reason(append { $0.previous = LogID(term: 3, index: 6) }).contains("after 6@3"))
        #expect(reason(append { $0.previous = LogID(term: 5, index: 7) }).contains("after 7@5"))
        #expect(reason(append { $0.term = 3 }).contains("append of term 3"))
        #expect(reason(append { $0.leader = NodeID(0) }).contains("node id 0"))
        #expect(reason(append { _ in } + [0x78, 1]).contains("not the last field"))
    }

    @Test("A message without a body, of an unknown kind or with an unknown enumeration value is refused")
    func unknown() {
        #expect(reason([]).contains("unknown kind"))
        #expect(reason([0x52, 0]).contains("unknown kind"))  // field 10
        #expect(reason([0x0a, 4, 0x08, 9, 0x18, 1]).contains("vote phase 9"))
        #expect(reason([0x0a, 2, 0x18, 1, 0x7a, 1, 0]).contains("entries without an append"))
        #expect(throws: RPCStatus.self) { try PeerCodec.decodeReply([0x12, 2, 0x18, 9]) }  // outcome 9
        #expect(throws: RPCStatus.self) { try PeerCodec.decodeReply([0x0a, 2, 0x08, 9]) }  // phase 9
    }

    @Test("Decoding keeps to its memory budget, however many fields a message has")
    func budget() {
        // Thousands of unknown fields, each of which the decoder stores.
        let many = (0..<4000).flatMap { _ in [0x50, 1] as [UInt8] }
        #expect(reason(many) == "the message needs more than 16384 bytes of memory")
        let long = [0x0a, 0x80, 0x80, 0x08] + [UInt8](repeating: 65, count: 131_072)  // a cluster of 128 KiB
        #expect(throws: RPCStatus.self) { try PeerCodec.decodeHello(long) }
    }
}

/// A small seeded generator with the same sequence in every run.
struct SplitMix: RandomNumberGenerator {
    var state: UInt64
    mutating func next() -> UInt64 {
        state &+= 0x9e37_79b9_7f4a_7c15
        var z = state
        z = (z ^ (z >> 30)) &* 0xbf58_476d_1ce4_e5b9
        z = (z ^ (z >> 27)) &* 0x94d0_49bb_1331_11eb
        return z ^ (z >> 31)
    }
}
