import TestSupport
import Testing

@testable import Raft

@Suite("A follower in a distant data center")
struct FollowingTests {
    /// The way back to one node, which stays usable.
    final class LinkPath: ReplyPath {
        var isReusable: Bool { true }
        func send(_ reply: PeerReply) {}
    }

    typealias FollowerDesk = Desk<FollowerRules>

    /// Node 1 has log [1, 2], follows node 2 in term 2, and has had a heartbeat from it on this stream.
    static func follower(
        _ link: LinkPath = LinkPath(), makesSnapshots: Bool = false, configure: (inout Configuration) -> Void = { _ in }
    ) -> FollowerDesk {
        let desk = Desk(FollowerRules(), term: 2, log: [1, 2], makesSnapshots: makesSnapshots, configure: configure)
        desk.begin()
        desk.step([.request(.heartbeat(beat()), reply: link)])
        return desk
    }

    static func beat(
        _ snapshotFor: HeartbeatRequest.Recipient? = nil, term: Term = 2, leader: NodeID = 2
    ) -> HeartbeatRequest {
        var request = HeartbeatRequest(
            term: term, leader: leader, stream: StreamID(9), round: 1, commit: 0, leaderCommit: 0)
        request.snapshotFor = snapshotFor
        return request
    }

    static func append(
        after previous: LogID = LogID(2, 2), _ entries: [EntryBatch] = [batch(from: 3, [2])],
        relayTargets: [AppendRequest.RelayTarget] = [], relay: NodeID? = nil, stream: StreamID = StreamID(9)
    ) -> AppendRequest {
        var request = AppendRequest(
            term: 2, leader: 2, stream: stream, sequence: 7, previous: previous, leaderCommit: 0, entries: entries)
        (request.relayTargets, request.relay) = (relayTargets, relay)
        return request
    }

    /// Where the replies of the last step go.
    static func paths(_ desk: FollowerDesk) -> [ObjectIdentifier] {
        desk.effects.flatMap { effect -> [AddressedReply] in
            switch effect {
            case .write(_, _, let replies): replies
            case .reply(let reply), .replyAfterWrites(let reply): [reply]
            default: []
            }
        }.map { ObjectIdentifier($0.path) }
    }

    // MARK: Entries

    @Test("It passes entries on before it writes them, with the neighbour's own stream and number, and only once")
    func passesOn() {
        let desk = Self.follower()
        let request = Self.append(relayTargets: [
            .init(node: 3, stream: StreamID(13), sequence: 41), .init(node: 4, stream: StreamID(14), sequence: 2),
        ])
        let acts = desk.step([desk.request(.append(request))]).acts
        #expect(acts.map(\.kind) == ["pass on", "pass on", "write(append, then reply)"])
        var copy = request
        (copy.stream, copy.sequence, copy.relayTargets, copy.relay) = (StreamID(13), 41, [], 1)
        #expect(acts.first == .relay(copy, to: 3))
        #expect(copy.previous == request.previous && PeerRequest.append(copy).sender == 1)
    }

    @Test("Entries of an old or a second leader are not passed on")
    func notPassedOn() {
        let desk = Self.follower()
        var old = Self.append(relayTargets: [.init(node: 3, stream: StreamID(13), sequence: 41)])
        var second = old
        old.term = 1
        second.leader = 3
        for request in [old, second] {
            #expect(!desk.step([desk.request(.append(request))]).acts.contains { $0.kind == "pass on" })
        }
    }

    @Test("Entries from a neighbour are acknowledged to the leader itself, on the stream that they name")
    func acknowledges() {
        let link = LinkPath()
        let desk = Self.follower(link)
        desk.step([desk.request(.append(Self.append(relay: 3)))])
        #expect(Self.paths(desk) == [ObjectIdentifier(link)])
        #expect(desk.state.log.last == LogID(3, 2))
        desk.step([desk.request(.append(Self.append(after: LogID(9, 2), [], relay: 3)))])
        #expect(Self.paths(desk) == [ObjectIdentifier(link)], "so is a gap")
        desk.step([desk.request(.append(Self.append(after: LogID(9, 2), [], relay: 3, stream: StreamID(8))))])
        #expect(Self.paths(desk) == [ObjectIdentifier(desk.path)], "the leader has a new stream")
        desk.step([desk.request(.append(Self.append(after: LogID(9, 2), [])))])
        #expect(Self.paths(desk) == [ObjectIdentifier(desk.path)])
    }

    @Test("What a neighbour passes on is no sign of life of the leader")
    func noContact() {
        let desk = Self.follower(makesSnapshots: true)
        let deadline = desk.rules.deadline(desk.state)
        desk.now += .ms(900)
        desk.step([desk.request(.append(Self.append(relay: 3)))])
        var part = piece(of: manifest(7, 2), term: 2, leader: 2)
        part.relay = 3
        #expect(desk.step([desk.request(.snapshot(part))]).acts.contains { $0.kind == "receive snapshot" })
        #expect(desk.rules.deadline(desk.state) == deadline)
        desk.now += .ms(100)
        let vote = VoteRequest(phase: .preVote, term: 3, candidate: 3, lastLog: LogID(9, 2), round: 1)
        let answer = PeerReply.vote(VoteReply(phase: .preVote, round: 1, term: 3, isGranted: true))
        #expect(desk.step([desk.request(.vote(vote))]).acts == [.reply(answer)])
    }

    @Test("New timers hold from the entry that brings them, because the next heartbeat may be late for the old ones")
    func newTimers() throws {
        let desk = Self.follower()
        let slow = ClusterTiming(heartbeatInterval: .seconds(3), electionTimeout: .seconds(30)...(.seconds(60)))
        var builder = EntryBatch.Builder(first: 3, term: 2)
        let members = FollowerDesk.configuration([1, 2, 3]).members
        builder.append(
            .configuration,
            try ClusterConfiguration(voterSets: [[1, 2, 3]], members: members, policy: .init(timing: slow)).encoded)
        desk.step([desk.request(.append(Self.append([builder.finish()!])))])
        let deadline = desk.rules.deadline(desk.state)
        #expect(try #require(deadline) - desk.now >= .seconds(30))
    }

    // MARK: Versions

    @Test("It accepts no entry and no snapshot of a cluster that its program is too old for, whoever sends them")
    func tooOld() throws {
        let members = FollowerDesk.configuration([1, 2, 3]).members
        let newer = try ClusterConfiguration(
            voterSets: [[1, 2, 3]], members: members, policy: .init(applicationVersion: 2))
        var builder = EntryBatch.Builder(first: 3, term: 2)
        builder.append(.configuration, newer.encoded)
        let append = Self.append([builder.finish()!])
        var part = piece(of: manifest(7, 2), term: 2, leader: 2)
        part.manifest.configuration = newer
        for version in [1, 2] as [UInt32] {
            let desk = Self.follower(makesSnapshots: true) { $0.applicationVersion = version }
            let refused = desk.step([desk.request(.snapshot(part))]).acts
            #expect(refused.contains { $0.kind == "receive snapshot" } == (version == 2), "\(refused)")
            desk.step([desk.request(.append(append))])
            #expect(desk.state.log.last == (version == 2 ? LogID(3, 2) : LogID(2, 2)))
        }
    }

    // MARK: What it reports

    @Test(
        "It reports its zone until the configuration has one, and always whether it is a witness")
    func reports() throws {
        func reply(_ desk: FollowerDesk) throws -> HeartbeatReply {
            desk.step([.request(.heartbeat(Self.beat()), reply: LinkPath())])
            for case .reply(let held) in desk.effects { if case .heartbeat(let reply) = held.reply { return reply } }
            throw RaftError(.storage, "no reply")
        }
        let new = try reply(
            Self.follower {
                $0.zone = "paris"
                $0.environment.isWitness = true
            })
        #expect(new.zone == "paris" && new.isWitness && new.acceptsRelayed)
        let known = Desk(
            FollowerRules(), term: 2, log: [1, 2],
            configuration: try ClusterConfiguration(
                voterSets: [[1, 2, 3]],
                members: [1, 2, 3].map { .init(id: $0, address: "n:\($0)", zone: "rome", isWitness: $0 == 1) })
        ) {
            $0.zone = "paris"
            $0.environment.isWitness = true
        }
        let later = try reply(known)
        #expect(later.zone == nil && later.isWitness)
        let desk = Self.follower()
        desk.step([desk.request(.heartbeat(Self.beat()))])
        #expect(desk.effects.count == 1)
        guard case .reply(let first)? = desk.effects.first, case .heartbeat(let single) = first.reply else {
            throw Unexpected("the heartbeat got no reply")
        }
        #expect(!single.acceptsRelayed, "this path serves one reply only")
    }

    // MARK: Snapshots

    static let recipient = HeartbeatRequest.Recipient(node: 3, stream: StreamID(13), least: 1)

    @Test("It sends its own snapshot to a neighbour that needs one, as long as its leader asks for that")
    func helps() {
        let desk = Self.follower(makesSnapshots: true)
        desk.state.record(manifest(1, 1))
        func beat(_ recipient: HeartbeatRequest.Recipient?, term: Term = 2, leader: NodeID = 2) -> [Act] {
            desk.step([desk.request(.heartbeat(Self.beat(recipient, term: term, leader: leader)))]).acts
        }
        #expect(beat(Self.recipient).contains(.sendSnapshot(3, LogID(1, 1), on: StreamID(13))))
        let orders = desk.effects.compactMap { effect -> OutgoingSnapshot? in
            if case .sendSnapshot(_, let order) = effect { order } else { nil }
        }
        #expect(orders.map(\.relay) == [1] && orders.map(\.leader) == [2])
        #expect(beat(Self.recipient).map(\.kind) == ["reply"], "once")
        var moved = Self.recipient
        moved.stream = StreamID(23)
        #expect(beat(moved).map(\.kind) == ["end snapshot", "info", "send snapshot", "reply"])
        #expect(beat(nil).map(\.kind) == ["end snapshot", "reply"])
        _ = beat(Self.recipient)
        #expect(beat(nil, term: 3, leader: 3).contains(.endSnapshot(3)), "another leader decides anew")
    }

    @Test("Without a snapshot that is new enough it builds one, but only one")
    func builds() {
        let desk = Desk(FollowerRules(), term: 2, log: [1, 2], commit: 2, makesSnapshots: true) {
            $0.snapshotPolicy = .manual
        }
        desk.begin()
        var wanted = Self.recipient
        wanted.least = 2
        func beat() -> [String] { desk.step([desk.request(.heartbeat(Self.beat(wanted)))]).acts.map(\.kind) }
        #expect(beat().contains("build snapshot"))
        #expect(!beat().contains("build snapshot"))
        var built = manifest(2, 2)
        built.id = desk.state.snapshots.building!
        #expect(!desk.step([.snapshotBuilt(built)]).acts.contains { $0.kind == "build snapshot" })
        let acts = beat()
        #expect(acts.contains("send snapshot") && !acts.contains("build snapshot"))
    }

    @Test("A node that loses its leader stops snapshotRecipient in its name")
    func leaderDies() {
        let candidate = Desk(CandidateRules(), term: 2, log: [1, 2])
        candidate.state.snapshotRecipient = Self.recipient
        #expect(candidate.begin().acts.first == .endSnapshot(3))
        #expect(candidate.state.snapshotRecipient == nil)
    }

    @Test("The receiver of a neighbour's snapshot tells both, but the leader only once a second that it goes on")
    func receives() {
        let link = LinkPath()
        let desk = Self.follower(link, makesSnapshots: true)
        func stored(_ outcome: SnapshotPieceResult.Outcome) -> [ObjectIdentifier] {
            var result = SnapshotPieceResult(
                manifest: manifest(7, 2), outcome: outcome, stream: StreamID(9), path: desk.path)
            result.isRelayed = true
            desk.step([.snapshotPiece(result)])
            return Self.paths(desk)
        }
        let (neighbour, leader) = (ObjectIdentifier(desk.path), ObjectIdentifier(link))
        #expect(stored(.written(through: 2)) == [neighbour, leader])
        #expect(stored(.written(through: 4)) == [neighbour])
        desk.now += .seconds(1)
        #expect(stored(.written(through: 5)) == [neighbour, leader])
        #expect(stored(.durable) == [neighbour, leader])
        #expect(desk.summary.snapshot == LogID(7, 2))
    }

    // MARK: Leaving

    @Test(
        "A stopping node that has passed its leadership on waits for the results of its last commands, but not for long"
    )
    func stops() {
        func stopping(withCaller: Bool) -> FollowerDesk {
            let desk = Desk(FollowerRules(), term: 3, log: [1, 1])
            desk.state.isStopping = true
            var calls = PendingProposals()
            if withCaller { calls.add(PendingCall(), at: 2, bytes: 1) }
            desk.state.handedOver.add(calls, until: desk.now + .seconds(4))
            desk.begin()
            return desk
        }
        let alone = stopping(withCaller: false)
        #expect(alone.rules.deadline(alone.state) == alone.now + .ms(100))
        let desk = stopping(withCaller: true)
        let start = desk.now
        #expect(desk.rules.deadline(desk.state) == start + .ms(1100))
        desk.now = start + .ms(100)
        #expect(desk.step([.tick]).transition == .stay)
        let beat = HeartbeatRequest(term: 3, leader: 2, stream: StreamID(9), round: 1, commit: 2, leaderCommit: 2)
        #expect(desk.step([desk.request(.heartbeat(beat))]).acts.contains(.apply(from: 1, through: 2, calls: 1)))
        #expect(desk.rules.deadline(desk.state) == start + .ms(100))
        #expect(desk.step([.tick]).transition == .become(.stopped(nil)))
    }
}
