import Testing

@testable import Raft

@Suite("A leader that lacks committed entries")
struct ContradictionTests {
    private func append(after previous: LogID, _ terms: [Term], term: Term = 3) -> PeerRequest {
        .append(
            AppendRequest(
                term: term, leader: 2, stream: StreamID(1), sequence: 1, previous: previous, leaderCommit: 0,
                entries: terms.isEmpty ? [] : [batch(from: previous.index.next, terms)]))
    }

    @Test(
        "The member keeps its log, records why it stops, and neither follows nor votes again",
        arguments: [(LogID(2, 1), [3]), (LogID(3, 3), []), (LogID(1, 1), [1, 3, 3, 3])] as [(LogID, [Term])])
    func stops(previous: LogID, terms: [Term]) {
        let desk = Desk(FollowerRules(), term: 3, log: [1, 1, 2, 2], commit: 4)
        #expect(desk.step([desk.request(append(after: previous, terms))]).acts.contains(.keepContradiction(4)))
        #expect(desk.summary.last == LogID(4, 2))
        #expect(desk.summary.leader == nil)
        #expect(!desk.mayVote)
        let reason = desk.state.contradiction?.message
        #expect(reason?.contains("raft recover") == true)
        desk.expect(desk.request(append(after: LogID(4, 2), [3])))
    }

    @Test("Repeated committed entries, and other entries beyond them, contradict nothing")
    func goesOn() {
        let desk = Desk(FollowerRules(), term: 3, log: [1, 1, 2, 2], commit: 3)
        desk.step([desk.request(append(after: LogID(1, 1), [1, 2, 3]))])
        #expect(desk.summary.last == LogID(4, 3))
        #expect(desk.mayVote)
    }

    @Test("What was committed before the start counts, once the leader has committed other entries there")
    func afterStart() {
        let desk = Desk(FollowerRules(), term: 3, log: [1, 1, 2, 2])
        desk.state.commitIndexAtStart = 4
        let request = AppendRequest(
            term: 3, leader: 2, stream: StreamID(1), sequence: 1, previous: LogID(2, 1), leaderCommit: 3,
            entries: [batch(from: 3, [3])])
        #expect(desk.step([desk.request(.append(request))]).acts.contains(.keepContradiction(4)))
        #expect(desk.summary.last == LogID(4, 2))
    }

    @Test("A snapshot shows it too, by where the term of its leader began", arguments: [3, 4] as [LogIndex])
    func snapshot(startsAfter: LogIndex) throws {
        let desk = Desk(FollowerRules(), term: 3, log: [1, 1, 2, 2], commit: 4)
        let start = TermStart(term: 700, after: startsAfter)
        let members = try #require(desk.state.membership.current)
        let recorded = try #require(MembershipChange.raising(to: SupportedVersions(), recording: start, in: members))
        let manifest = SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 1), number: 1), last: LogID(90, 700), configuration: recorded,
            configurationID: LogID(5, 700), bootstrap: nil, byteCount: 0, checksum: 0)
        let contradicts = desk.state.contradicts(try SnapshotManifest(decoding: manifest.encoded))
        #expect(contradicts == (startsAfter == 3))
    }

    @Test("The member then serves no clients, and answers no probes")
    func servesNothing() {
        let desk = Desk(FollowerRules(), term: 3, log: [1, 1, 2, 2], commit: 4)
        desk.step([desk.request(append(after: LogID(2, 1), [3]))])
        var effects = Effects()
        desk.state.reportRemoval(&effects)
        let gate = ServingGate(of: 1)
        gate.set(.floor(0))
        gate.set(.removed(desk.state.reportedRemoval))
        #expect(gate.refusal(of: .local)?.message.contains("a different history") == true)
        desk.expect(desk.request(.readIndex(ReadIndexRequest(term: 3, asker: 3, id: 0))))
    }
}
