import Foundation
import Raft
import RaftGroups
import TestSupport
import Testing

@testable import RaftActors
@testable import RaftTransport

@Suite("The messages between hosts")
struct HostCodecTests {
    static func manifest() throws -> SnapshotManifest {
        SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 5), number: 7), last: LogID(term: 3, index: 9),
            configuration: try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")]),
            configurationID: LogID(term: 0, index: 1), bootstrap: 9, byteCount: 3, checksum: 1)
    }

    private final class Listener: HostListener {
        let events = Locked<[String]>([])

        func opened(_ connection: any HostChannel) {}
        func received(_ messages: [HostMessage], isBulk: Bool) { events.withLock { $0.append("received") } }
        func ended(_ reason: String, isBroken: Bool) { events.withLock { $0.append(reason) } }
    }

    @Test("A host of a release before 0.8.0 is refused at its first beat, with the step to take")
    func earlierRelease() throws {
        let (channel, listener) = (TLSHostChannel(session: nil), Listener())
        channel.listener = listener
        for number: UInt16 in [7, 6] {
            var beat = HostBeat(address: "a:1", zone: nil)
            beat.version = ClusterVersion(rawValue: number)
            channel.received(HostCodec.encode([.beat(beat)], RequestCompressor()), isBulk: false)
        }
        let events = listener.events.withLock { $0 }
        try #require(events.count == 2)
        #expect(events[0] == "received" && events[1].contains("upgrade all members to 0.8.0 first"))
    }

    /// One message of each kind.
    static func samples() throws -> [HostMessage] {
        let founding = try ClusterConfiguration(voters: [.init(id: 1, address: "a:1"), .init(id: 2, address: "b:2")])
        let hello = Hello(
            cluster: "test/g", node: 1, incarnation: Incarnation(rawValue: 7), bootstrap: 3, configuration: .zero)
        var beat = HostBeat(address: "a:1", zone: "east")
        (beat.isStalled, beat.unreachable, beat.outdatedRun) = (true, [2, 300], 5)
        beat.disk = DiskState(id: 1, run: .max, openedAt: 3, position: 4)
        beat.generation = HostGeneration(id: 1 << 48, attempt: 2, superseded: [.max, 3])
        beat.generation.time = 1_800_000_000_000
        beat.generation.isPending = true
        beat.service = 77
        (beat.leaderCount, beat.isDraining, beat.groupCount, beat.hasStalledGroup) = (12, true, 32, true)
        var report = GroupReport(.replica, Incarnation(rawValue: 9))
        (report.founding, report.configuration, report.leader, report.isDone) = (founding, founding, 2, true)
        (report.isStarting, report.ended, report.met) = (true, [.max, 1], [hello.incarnation])
        (report.claim.promised, report.claim.accepted, report.claim.founding) = (5, 4, founding)
        (report.generation, report.last, report.stopReason) = (6, LogID(term: 7, index: 8), "why")
        (report.isRecovering, report.isDamaged, report.wasDeleted) = (true, true, true)
        (report.stalled, report.progress, report.deletedNames) = ([2, 300], 7, ["a", "b"])
        beat.roundTrips = [4: .microseconds(60_123)]
        beat.memoryLevel = .short
        beat.versionsInUse = SupportedVersions(cluster: .lowest, application: 3)
        (beat.isRetired, beat.deletedCount) = (true, 3)
        var heartbeat = HeartbeatRequest(
            term: 3, leader: 1, stream: StreamID(rawValue: 4), round: 5, commit: 6, leaderCommit: 7)
        heartbeat.rests = true
        var builder = EntryBatch.Builder(first: 1, term: 3)
        builder.append(.command, [7])
        let append = AppendRequest(
            term: 3, leader: 1, stream: heartbeat.stream, sequence: 2, previous: .zero, leaderCommit: 0,
            entries: builder.finish().map { [$0] } ?? [])
        let reply = AppendReply(term: 3, stream: append.stream, sequence: 2, outcome: .accepted(through: 1))
        let requests: [GroupRequest] = [
            .inquire, .confirm, .found(founding), .campaign, .join(replacing: nil),
            .join(replacing: report.incarnation),
            .move(from: 1, to: 2), .end, .bury([]), .bury([.max, 2]), .supersede([3]), .claim(ballot: 4, nil),
            .claim(ballot: .max, founding), .join(replacing: nil, for: Move(of: 7, from: 1, beside: [1, 2])), .catchUp,
            .place(.move(from: 1, to: 4), voters: [1, 2]), .place(.keep([1]), voters: [1, 2]), .listDeleted(from: 0),
            .retire,
        ]
        let snapshot = try manifest()
        let peerRequests: [PeerRequest] = [
            .heartbeat(heartbeat), .append(append),
            .vote(VoteRequest(phase: .vote, term: 3, candidate: 1, lastLog: snapshot.last, round: 2)),
            .timeoutNow(TimeoutNowRequest(term: 3, leader: 1, lastLog: snapshot.last)),
            .readIndex(ReadIndexRequest(term: 3, asker: 2, id: 4)),
            .forward(ForwardRequest(sender: 2, id: 4, kind: .command, payload: [1, 2])),
            .snapshot(
                SnapshotRequest(
                    term: 3, leader: 1, stream: append.stream, manifest: snapshot, offset: 0, checksum: 2, bytes: [1])),
        ]
        let peerReplies: [PeerReply] = [
            .append(reply), .vote(VoteReply(phase: .vote, round: 2, term: 3, isGranted: true)),
            .heartbeat(HeartbeatReply(term: 3, stream: append.stream, round: 5, isRejected: false)),
            .readIndex(ReadIndexReply(term: 3, id: 4, index: 5)), .forward(ForwardReply(id: 4, result: .success([3]))),
            .snapshot(SnapshotReply(term: 3, stream: append.stream, snapshot: snapshot.id, outcome: .unable)),
        ]
        var messages: [HostMessage] = requests.map { .ask(id: 1, group: "g", $0) }
        messages += peerRequests.map { .request(link: 300, $0) }
        messages += peerReplies.map { .reply(link: .max, $0) }
        return messages + [
            .beat(beat), .open(link: 2, hello), .opened(link: 3, hello),
            .close(link: 5, LinkEnd("why", .groupDeleted)), .credit(6), .answer(id: 7, .success(report)),
            .answer(id: 8, .failure(RaftError(.notLeader, "no", outcome: .unknown))),
        ]
    }

    @Test("Every kind arrives as it was sent")
    func roundTrip() throws {
        let samples = try Self.samples()
        #expect(try HostCodec.decode(HostCodec.encode(samples)).map { "\($0)" } == samples.map { "\($0)" })
    }

    @Test("The largest batch of small messages fits into the reader's budget")
    func largeBatch() throws {
        let reply = AppendReply(term: 3, stream: StreamID(rawValue: 4), sequence: 2, outcome: .accepted(through: 1))
        let messages = (1...4096).map { HostMessage.reply(link: $0, .append(reply)) }
        #expect(try HostCodec.decode(HostCodec.encode(messages)).count == messages.count)
    }

    @Test(
        "Entries are compressed for a distant host, once its hello has said that it reads them",
        .enabled(if: TLSTransport.warning(for: Configuration(id: 1, cluster: "test")) == nil))
    func compression() throws {
        var builder = EntryBatch.Builder(first: 1, term: 3)
        builder.append(.command, [UInt8](repeating: 7, count: 10_000))
        let entries = builder.finish().map { [$0] } ?? []
        let compressor = RequestCompressor()
        func size(isLongWay: Bool) throws -> Int {
            var append = AppendRequest(
                term: 3, leader: 1, stream: StreamID(rawValue: 4), sequence: 1, previous: .zero, leaderCommit: 0,
                entries: entries)
            append.isLongWay = isLongWay
            let bytes = HostCodec.encode([.request(link: 1, .append(append))], compressor)
            let arrived: PeerRequest? =
                if case .request(_, let request)? = try HostCodec.decode(bytes).first { request } else { nil }
            #expect(arrived == .append(append))
            return bytes.count
        }
        #expect(try size(isLongWay: true) > 10_000)
        _ = try HostCodec.decode(HostCodec.encode(Self.samples())) { compressor.heard(hello: $0) }
        #expect(try size(isLongWay: false) > 10_000)
        #expect(try size(isLongWay: true) < 500)
    }

    @Test("Damaged bytes are refused, or read as other messages")
    func damage() throws {
        let bytes = HostCodec.encode(try Self.samples())
        var random = RandomSource(seed: 1)
        let refusedCount = (0..<5000).count { _ in
            var damaged = Array(
                bytes.prefix(random.next() % 4 == 0 ? 1 + Int(random.next() % UInt64(bytes.count)) : .max))
            for _ in 0...random.next() % 3 {
                damaged[Int(random.next() % UInt64(damaged.count))] = UInt8(random.next() % 256)
            }
            return (try? HostCodec.decode(damaged)) == nil
        }
        #expect((1000..<5000).contains(refusedCount))
    }
}
