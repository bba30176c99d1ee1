import TestTraits
import Testing

@testable import Raft
@testable import RaftSimulation

@Suite("Checking that a witness replaces no copy of the data", .heavy)
struct CopyCheckerTests {
    private static let second: Int64 = 1_000_000_000

    /// Node 1 leads node 2, which has data, and the witness 3. Node 2 has been steady for this time.
    private static func status(steadyFor time: Duration?) throws -> NodeStatus {
        var status = NodeStatus(notStarted: 1, cluster: "c")
        status.role = .leader
        status.currentTerm = 4
        status.configuration = try ClusterConfiguration(
            voters: [
                .init(id: 1, address: "a:1"), .init(id: 2, address: "a:2"),
                .init(id: 3, address: "a:3", isWitness: true),
            ])
        var progress = Progress(peer: 2, nextIndex: 9, now: .zero)
        progress.streamStarted(StreamID(rawValue: 1), nextIndex: 9, now: .zero)
        progress.sent(last: 9, bytes: 10, now: .zero)
        _ = progress.accepted(sequence: 1, through: 9, now: .zero)
        var peer = PeerStatus(progress, last: 9, now: .zero)
        peer.steadyFor = time
        status.peers = [peer]
        return status
    }

    /// The violation that the leader's status at second 20 shows, after a doubt about a call at second 18.
    private static func violation(
        steadyFor time: Duration?, hasNewPeers: Bool = true, _ change: (inout CopyChecker) -> Void = { _ in }
    ) throws -> Violation? {
        var checker = CopyChecker(delay: 3 * second)
        let status = try status(steadyFor: time)
        #expect(
            checker.judge(status, .milliseconds(400), hasChanged: false, hasNewPeers: true, now: second) == nil)
        change(&checker)
        checker.doubt(1, 4, since: 18 * second, "a write is on one disk")
        return checker.judge(
            status, .milliseconds(400), hasChanged: false, hasNewPeers: hasNewPeers, now: 20 * second)
    }

    @Test("A write on too few disks is a violation if all others with data have been steady")
    func steady() throws {
        #expect(try Self.violation(steadyFor: .seconds(15))?.invariant == "I36")
        #expect(try Self.violation(steadyFor: .seconds(2)) == nil)
        #expect(try Self.violation(steadyFor: nil) == nil)
    }

    @Test("Only a newer list of peers shows whether they were steady")
    func late() throws {
        #expect(try Self.violation(steadyFor: .seconds(15), hasNewPeers: false) == nil)
    }

    @Test("A refused append or a silent voter explains why the leader counted the witness")
    func explained() throws {
        let refusal = AppendReply(
            term: 4, stream: StreamID(rawValue: 1), sequence: 1, outcome: .conflict(previous: 8, hint: .zero))
        #expect(
            try Self.violation(steadyFor: .seconds(15)) {
                $0.replied(.append(refusal), from: 2, to: 1, now: 17 * Self.second)
            } == nil)
        #expect(
            try Self.violation(steadyFor: .seconds(15)) {
                $0.heard(2, at: 1, now: 18 * Self.second)
                $0.heard(2, at: 1, now: 19 * Self.second)
            } == nil)
        #expect(
            try Self.violation(steadyFor: .seconds(15)) {
                for tenth in 180...199 { $0.heard(2, at: 1, now: Int64(tenth) * Self.second / 10) }
            } != nil)
        #expect(
            try Self.violation(steadyFor: .seconds(15)) { $0.heard(2, at: 1, now: 19 * Self.second) } == nil,
            "the voter has been silent for a second")
    }
}
