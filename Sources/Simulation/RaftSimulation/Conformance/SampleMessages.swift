internal import Raft

/// The messages from node 1 to node 2 that check a transport, and their replies. They are valid, because a transport
/// may refuse others. Their numbers need more than 32 bits, and some fields are set that are not public.
enum SampleMessages {
    private static let term = Term((1 << 40) + 3)
    private static let last = LogID(term: term, index: LogIndex((1 << 41) + 5))
    private static let stream = StreamID(rawValue: .max - 7)
    private static let snapshotID = SnapshotID(builder: hello(of: 1).incarnation, number: 9)

    static func hello(of node: NodeID) -> Hello {
        var hello = Hello(
            cluster: "test", node: node, incarnation: Incarnation(rawValue: .max - node.rawValue), bootstrap: .max - 9,
            configuration: last, history: ClusterHistory(id: .max - 11, isCommitted: true))
        hello.versions.application = 4
        hello.isWitness = node == 2
        hello.isRejoining = true
        return hello
    }

    static func vote(round: UInt64, candidate: NodeID = 1) -> PeerRequest {
        .vote(VoteRequest(phase: .vote, term: term, candidate: candidate, lastLog: last, round: round))
    }

    static func granted(round: UInt64) -> PeerReply {
        var reply = VoteReply(phase: .vote, round: round, term: term, isGranted: true)
        reply.wallClock = 1 << 60
        return .vote(reply)
    }

    static func append(sequence: UInt64, byteCount: Int) -> PeerRequest {
        var builder = EntryBatch.Builder(first: last.index.next, term: term)
        builder.append(.command, bytes(byteCount))
        builder.append(.blank, [])
        let entries = builder.finish().map { [$0] } ?? []
        return .append(
            AppendRequest(
                term: term, leader: 1, stream: stream, sequence: sequence, previous: last, leaderCommit: last.index,
                entries: entries))
    }

    static func forward(id: UInt64, byteCount: Int) -> PeerRequest {
        .forward(ForwardRequest(sender: 1, id: id, kind: .command, onlyInTerm: term, payload: bytes(byteCount)))
    }

    static func output(id: UInt64, byteCount: Int) -> PeerReply {
        .forward(ForwardReply(id: id, result: .success(bytes(byteCount))))
    }

    static func snapshot(byteCount: Int) throws -> PeerRequest {
        let piece = bytes(byteCount)
        let checksum = SnapshotChecksum.of(piece[...])
        let manifest = SnapshotManifest(
            id: snapshotID, last: last,
            configuration: try ClusterConfiguration(voters: [.init(id: 1, address: "one:1")]),
            configurationID: last, bootstrap: 7, byteCount: UInt64(byteCount), checksum: checksum)
        return .snapshot(
            SnapshotRequest(
                term: term, leader: 1, stream: stream, manifest: manifest, offset: 0, checksum: checksum, bytes: piece))
    }

    static let snapshotReply = PeerReply.snapshot(
        SnapshotReply(term: term, stream: stream, snapshot: snapshotID, outcome: .installed(through: last.index)))

    /// A request of each kind but snapshots.
    static var requests: [PeerRequest] {
        var timeoutNow = TimeoutNowRequest(term: term, leader: 1, lastLog: last)
        timeoutNow.isRequested = true
        return exchanges.map(\.request) + [.timeoutNow(timeoutNow)]
    }

    /// Those of them that get a reply.
    static var exchanges: [(request: PeerRequest, reply: PeerReply)] {
        var accepted = AppendReply(term: term, stream: stream, sequence: 1, outcome: .accepted(through: last.index))
        accepted.waivesNotice = true
        var heartbeat = HeartbeatRequest(
            term: term, leader: 1, stream: stream, round: 4, commit: last.index, leaderCommit: last.index)
        heartbeat.rests = true
        var alive = HeartbeatReply(term: term, stream: stream, round: 4, isRejected: false, mark: .max, zone: "east")
        alive.isBacklogged = true
        var question = ReadIndexRequest(term: term, asker: 1, id: 6)
        question.incarnation = hello(of: 1).incarnation
        var answer = ReadIndexReply(term: term, id: 6, index: last.index)
        answer.knowledge = ReadIndexReply.Knowledge(committed: LogID(term: 1, index: 2), last: last)
        return [
            (vote(round: 8), granted(round: 8)),
            (append(sequence: 1, byteCount: 300), .append(accepted)),
            (.heartbeat(heartbeat), .heartbeat(alive)),
            (.readIndex(question), .readIndex(answer)),
            (forward(id: 1, byteCount: 300), output(id: 1, byteCount: 300)),
        ]
    }

    /// The pattern's length is a prime, so that pieces which change places are noticed.
    private static func bytes(_ count: Int) -> [UInt8] {
        var bytes = Array(0..<251 as Range<UInt8>)
        while bytes.count < count { bytes += bytes }
        return Array(bytes.prefix(count))
    }
}
