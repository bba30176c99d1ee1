internal import NIOCore
internal import Raft

/// Asks a node that does not serve `Peer/Report`: one of 0.8.0, or one that waits to rejoin.
///
/// The survivor greets it as a member, and asks for two pre-votes, which change nothing (dissertation §9.6). A node grants
/// the one with the survivor's log unless its own is newer, and one with the newest possible log unless it hears a leader.
struct PreVoteInquiry {
    private let survivor: Survivor
    private let connection: RPCConnection
    private let timeout: Duration

    init(of survivor: Survivor, on connection: RPCConnection, timeout: Duration) {
        self.survivor = survivor
        self.connection = connection
        self.timeout = timeout
    }

    func run(_ node: NodeID, on eventLoop: any EventLoop) async throws(RPCStatus) -> OldMember {
        let own = Hello(
            cluster: survivor.cluster, node: survivor.node, incarnation: survivor.incarnation,
            bootstrap: survivor.generation, configuration: survivor.configurationID)
        let hello: Hello
        do throws(RPCStatus) {
            let answer = try await connection.call(PeerMethods.hello, PeerCodec.encode(own), timeout: timeout)
            hello = try PeerCodec.decodeHello(answer)
        } catch {
            return try member(node, after: error)
        }
        // An empty node has no generation, and grants no vote.
        guard hello.bootstrap != nil else {
            return OldMember(node, end: hello.isRejoining ? OldMember.rejoining : .at(.zero))
        }
        let grants = try await askForPreVotes(on: eventLoop)
        var member = OldMember(node, end: grants.ownLog ? .notNewer : .newer)
        member.voter = hello.incarnation
        member.hasLeader = !grants.newestLog
        member.defect = hello.isWitness ? .witness : nil
        return member
    }

    private func member(_ node: NodeID, after refusal: RPCStatus) throws(RPCStatus) -> OldMember {
        switch HelloRefusal(decoding: refusal.details) {
        case .removed: return OldMember(node, end: .newer)
        case .asksToRejoin: return OldMember(node, end: OldMember.rejoining)
        case .successor(let generation) where generation.id != survivor.generationID:
            var member = OldMember(node, end: .unknown(because: "is of another generation"))
            member.generation = generation.id
            return member
        default: throw refusal
        }
    }

    private func askForPreVotes(on eventLoop: any EventLoop) async throws(RPCStatus) -> (ownLog: Bool, newestLog: Bool)
    {
        // Above any term that the others have reached since, and within what `TermGate` believes.
        let term = Term(survivor.hardState.currentTerm.rawValue &+ (1 << 31))
        let (replies, sink) = AsyncStream.makeStream(of: VoteReply.self)
        let link = connection.open(PeerMethods.link, Replies(sink))
        let timer = eventLoop.scheduleTask(in: timeout.timeAmount) { sink.finish() }
        defer {
            timer.cancel()
            link.end(RPCStatus(.cancelled, "the link was closed"))
        }
        for (round, log) in [(1, survivor.last), (2, LogID(term: term, index: survivor.last.index))] {
            let request = VoteRequest(
                phase: .preVote, term: term, candidate: survivor.node, lastLog: log, round: UInt64(round))
            link.send(PeerCodec.encode(PeerRequest.vote(request)))
        }
        var grants: [UInt64: Bool] = [:]
        for await reply in replies {
            grants[reply.round] = reply.isGranted
            if let ownLog = grants[1], let newestLog = grants[2] { return (ownLog, newestLog) }
        }
        throw RPCStatus(.deadlineExceeded, "no answer within \(timeout)")
    }

    private final class Replies: RPCStreamHandler, Sendable {
        private let sink: AsyncStream<VoteReply>.Continuation

        init(_ sink: AsyncStream<VoteReply>.Continuation) { self.sink = sink }

        func streamReceived(_ message: [UInt8], on stream: RPCStream) {
            stream.consumed(message.count)
            if case .vote(let reply)? = try? PeerCodec.decodeReply(message) { sink.yield(reply) }
        }

        func streamFinished(_ stream: RPCStream) { sink.finish() }
        func streamEnded(_ status: RPCStatus?, on stream: RPCStream) { sink.finish() }
    }
}
