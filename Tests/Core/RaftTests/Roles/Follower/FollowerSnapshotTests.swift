import Testing

@testable import Raft

@Suite("A follower that receives a snapshot")
struct FollowerSnapshotTests {
    private let snapshot = manifest(7, 4)

    private func follower(
        log: [Term] = [1, 1, 2], commit: LogIndex = 2, term: Term = 5, voters: [NodeID] = [1, 2, 3],
        atMost limit: Int = 1 << 40
    ) -> Desk<FollowerRules> {
        let desk = Desk(
            FollowerRules(), term: term, log: log, commit: commit, voters: voters, leader: 2, makesSnapshots: true
        ) { $0.maximumSnapshotBytes = limit }
        desk.begin()
        return desk
    }

    private func message(_ request: SnapshotRequest) -> Message { .request(.snapshot(request), reply: Path()) }

    private func reply(_ outcome: SnapshotReply.Outcome, of snapshot: SnapshotManifest) -> PeerReply {
        .snapshot(SnapshotReply(term: 5, stream: StreamID(9), snapshot: snapshot.id, outcome: outcome))
    }

    @Test("Chunks are written in order, and each is acknowledged once it is written")
    func pieces() {
        let desk = follower()
        desk.now += .ms(10)
        #expect(
            desk.step([message(piece(of: snapshot, term: 5))]).acts
                == [.note(.info), .receiveSnapshot(from: 0, to: 3, begins: true)])
        #expect(desk.state.lastLeaderContact == desk.now)
        #expect(
            desk.step([.snapshotPiece(result(.written(through: 3), of: snapshot))]).acts
                == [.reply(reply(.received(through: 3), of: snapshot))])
        #expect(
            desk.step([message(piece(of: snapshot, term: 5, from: 3, upTo: 6))]).acts
                == [.receiveSnapshot(from: 3, to: 6)])
    }

    @Test("A chunk with a wrong checksum is not written and is requested again")
    func corrupt() {
        let desk = follower()
        var broken = piece(of: snapshot, term: 5)
        broken.bytes[1] ^= 1
        #expect(
            desk.step([message(broken)]).acts == [.note(.warning), .reply(reply(.received(through: 0), of: snapshot))])
        #expect(desk.state.snapshots.receiver.id == nil)
    }

    @Test("A complete snapshot replaces a log that ends before it; log, commit index and members continue from there")
    func install() {
        let desk = follower()
        let whole = manifest(7, 4, voters: [1, 2, 4], configured: LogID(2, 1))
        desk.expect(
            .snapshotPiece(result(.durable, of: whole)), .stay,
            [
                .note(.info), .installSnapshot(LogID(7, 4)),
                .write([.reset(LogID(7, 4))], replies: [reply(.installed(through: 7), of: whole)]),
            ]
        ) {
            $0.last = LogID(7, 4)
            $0.purged = LogID(7, 4)
            $0.durableIndex = 7
            $0.commitIndex = 7
            $0.applyOrdered = 7
            $0.snapshot = LogID(7, 4)
            $0.voters = [1, 2, 4]
        }
    }

    @Test("A log with a conflicting entry is replaced as a whole, and its pending writes make nothing durable")
    func conflicting() {
        let desk = follower(log: [1, 1, 2, 3, 3, 3, 3, 3, 3])
        desk.step([
            message(piece(of: snapshot, term: 5)), .snapshotPiece(result(.durable, of: snapshot)),
        ])
        #expect(desk.summary.last == LogID(7, 4))
        desk.step([.durable(desk.lastWrite!)])
        #expect(desk.summary.durableIndex == 7)
        // Entries that follow the snapshot are appended.
        let next = AppendRequest(
            term: 5, leader: 2, stream: StreamID(9), previous: LogID(7, 4), leaderCommit: 7,
            entries: [batch(from: 8, [5])])
        desk.step([.request(.append(next), reply: Path())])
        #expect(desk.summary.last == LogID(8, 5))
    }

    @Test("A log that contains the snapshot's last entry keeps what follows, and nothing is installed")
    func matching() {
        let desk = follower(log: [1, 1, 2, 3, 4, 4, 4, 4, 4])
        let acts = desk.step([message(piece(of: snapshot, term: 5))]).acts
        #expect(
            acts == [.apply(from: 3, through: 7), .reply(reply(.installed(through: 7), of: snapshot))])
        #expect(desk.summary.last == LogID(9, 4))
        #expect(desk.summary.commitIndex == 7)
    }

    @Test("A snapshot of entries already committed here is answered with the commit index once that is durable")
    func stale() {
        let desk = follower(log: [1, 1, 2, 3, 4, 4, 4, 4, 4], commit: 8)
        #expect(
            desk.step([message(piece(of: snapshot, term: 5))]).acts
                == [.reply(reply(.installed(through: 8), of: snapshot))])
        // The same holds once the whole snapshot has arrived.
        #expect(
            desk.step([.snapshotPiece(result(.durable, of: snapshot))]).acts.first
                == .reply(reply(.installed(through: 8), of: snapshot)))
        #expect(desk.summary.snapshot == LogID(7, 4))
    }

    @Test("A snapshot with a term above its sender's is refused, and one that contradicts a commit stops the member")
    func contradiction() {
        let desk = follower(log: [1, 1, 2, 3, 3, 3, 3], commit: 7)
        #expect(desk.step([message(piece(of: manifest(9, 6), term: 5))]).acts == [.note(.error)])
        #expect(desk.step([message(piece(of: snapshot, term: 5))]).acts == [.keepContradiction(7), .note(.error)])
        #expect(desk.step([.snapshotPiece(result(.durable, of: snapshot))]).acts == [.discardSnapshot])
        #expect(desk.summary.last == LogID(7, 3))
    }

    @Test("A snapshot up to the size limit is received; a larger one is refused")
    func tooLarge() {
        for limit in [testState.count - 1, testState.count, testState.count + 1] {
            let desk = follower(atMost: limit)
            let acts = desk.step([message(piece(of: snapshot, term: 5))]).acts
            guard limit < testState.count else {
                #expect(acts == [.note(.info), .receiveSnapshot(from: 0, to: 3, begins: true)])
                // The received bytes are limited too: the declared size, and not one byte more.
                let rest = piece(of: snapshot, term: 5, from: 3, upTo: testState.count)
                var long = rest
                long.bytes.append(0)
                long.checksum = SnapshotChecksum.of(long.bytes[...])
                #expect(desk.step([message(long)]).acts == [.note(.error)])
                #expect(desk.step([message(rest)]).acts == [.receiveSnapshot(from: 3, to: UInt64(testState.count))])
                continue
            }
            #expect(acts == [.note(.error), .reply(reply(.unable, of: snapshot))])
            #expect(desk.state.snapshots.receiver.id == nil)
        }
    }

    @Test("Bytes beyond the snapshot's end are refused")
    func tooLong() {
        let desk = follower()
        var long = piece(of: snapshot, term: 5, from: 3, upTo: 6)
        long.offset = 5
        #expect(desk.step([message(long)]).acts == [.note(.error)])
        long.offset = .max
        #expect(desk.step([message(long)]).acts == [.note(.error)])
    }

    @Test("A chunk of an old term is answered with the current term")
    func oldTerm() {
        let desk = follower(term: 6)
        let acts = desk.step([message(piece(of: snapshot, term: 5))]).acts
        #expect(
            acts == [
                .reply(
                    .snapshot(
                        SnapshotReply(term: 6, stream: StreamID(9), snapshot: snapshot.id, outcome: .rejected)))
            ])
    }

    @Test("If the disk cannot store a snapshot the node keeps running, tells the leader and accepts a new attempt")
    func failedWrite() {
        let desk = follower()
        desk.step([message(piece(of: snapshot, term: 5))])
        #expect(
            desk.step([.snapshotPiece(result(.failed(RaftError(.storage, "no space")), of: snapshot))]).acts
                == [.note(.warning), .reply(reply(.unable, of: snapshot))])
        #expect(
            desk.step([message(piece(of: snapshot, term: 5))]).acts.contains(
                .receiveSnapshot(from: 0, to: 3, begins: true)))
    }

    @Test("Installing a snapshot aborts a build in progress, and a node without a vote in it becomes a learner")
    func rolesAndBuilds() {
        let desk = follower()
        desk.step([.triggerSnapshot(PendingSnapshot { _ in })])
        let other = manifest(7, 4, voters: [2, 3, 4])
        let (transition, acts) = desk.step([.snapshotPiece(result(.durable, of: other))])
        #expect(transition == .become(.learner))
        #expect(acts.contains(.abortBuild))
    }

    @Test("Installing a snapshot discards uncommitted members, even for an older configuration (openraft #1808)")
    func uncommittedMembers() {
        let desk = follower()
        var effects = Effects()
        desk.state.write(
            keeping: LogID(3, 2), [batch(from: 4, [3])],
            configurations: [(LogID(4, 3), Desk<FollowerRules>.configuration([1, 8, 9]))], &effects)
        #expect(desk.summary.voters == [1, 8, 9])
        desk.step([.snapshotPiece(result(.durable, of: snapshot))])
        #expect(desk.summary.voters == [1, 2, 3])
        #expect(desk.state.membership.clusterGenerationID == 77)
    }

    // MARK: Identity

    @Test(
        "An empty node records that it joined before its first snapshot is durable, and cannot vote until bound (R27)"
    )
    func joins() {
        let desk = follower(log: [], commit: 0)
        let acts = desk.step([message(piece(of: snapshot, term: 5))]).acts
        #expect(acts == [.note(.info), .rememberJoining, .receiveSnapshot(from: 0, to: 3, begins: true)])
        #expect(desk.joinedExistingCluster)
        desk.step([.snapshotPiece(result(.durable, of: snapshot))])
        #expect(!desk.mayVote)
        var bound = manifest(9, 4, number: 2, configured: LogID(8, 4))
        bound.configuration = bound.configuration.binding { $0 == 1 ? Incarnation(rawValue: 1) : nil }
        desk.step([.snapshotPiece(result(.durable, of: bound))])
        #expect(desk.mayVote)
    }

    @Test("A node that already has a log does not count as joined after a snapshot")
    func hasLog() {
        let desk = follower()
        desk.step([
            message(piece(of: snapshot, term: 5)), .snapshotPiece(result(.durable, of: snapshot)),
        ])
        #expect(!desk.joinedExistingCluster)
        #expect(desk.mayVote)
    }

    @Test("A snapshot whose configuration binds another incarnation takes away this node's vote")
    func otherIncarnation() {
        let desk = follower()
        var bound = manifest(7, 4, configured: LogID(2, 1))
        bound.configuration = bound.configuration.binding { $0 == 1 ? Incarnation(rawValue: 100) : nil }
        desk.step([.snapshotPiece(result(.durable, of: bound))])
        #expect(!desk.mayVote)
        desk.now += .seconds(60)
        #expect(desk.step([.tick]).transition == .stay)
    }

    @Test("A node learns from a snapshot that it was removed")
    func removed() throws {
        let desk = follower()
        var without = manifest(7, 4, configured: LogID(6, 4))
        without.configuration = try ClusterConfiguration(
            voterSets: [[2, 3]], members: [.init(id: 2, address: "b:1"), .init(id: 3, address: "c:1")],
            removed: [.init(id: 1, incarnation: Incarnation(rawValue: 1))])
        let (transition, _) = desk.step([.snapshotPiece(result(.durable, of: without))])
        #expect(transition == .become(.learner))
        #expect(desk.isConfigurationCommitted)
        #expect(desk.isRemoved)
    }
}
