import Raft
import RaftRouting
import RaftTransport
import Testing

@testable import RaftAdminTool

@Suite("The picture of raft top")
struct TopViewTests {
    private static func activity(
        _ seconds: Int, writes: UInt64, reads: UInt64, failures: UInt64 = 0, latency: Duration = .milliseconds(3)
    ) -> MemberStatus.Activity {
        var activity = MemberStatus.Activity(uptime: .seconds(seconds))
        (activity.writeCount, activity.readCount, activity.failureCount) = (writes, reads, failures)
        for _ in 0..<writes / 100 { activity.writes.record(latency) }
        activity.syncs.record(.microseconds(400))
        (activity.diskBytes, activity.freeDiskBytes) = (1000, 660)
        return activity
    }

    private static func node(
        _ id: UInt64, _ role: String, applied: LogIndex = 100, _ activity: MemberStatus.Activity?
    ) -> (endpoint: String, result: Result<MemberStatus, RaftClientError>) {
        var status = MemberStatus(
            id: NodeID(id), cluster: "prod", role: role, term: 5, leader: nil, last: LogID(term: 5, index: 100),
            commit: 100, applied: applied, snapshot: 0,
            members: (1...3 as ClosedRange<UInt64>).map { id -> MemberStatus.Member in
                var member = MemberStatus.Member(id: NodeID(id), address: "node-\(id).example:7001", isVoter: true)
                member.zone = ["paris", "lyon", "nice"][Int(id) - 1]
                return member
            }, peers: [], failureTolerance: role == "leader" ? 0 : nil, stopReason: nil)
        status.certificates = .init(
            identity: "raft://prod/peer/\(id)", notAfter: 0, daysLeft: Int(id) * 100, authorityNotAfter: 0)
        status.activity = activity
        return ("node-\(id).example:7001", .success(status))
    }

    private static func cluster(_ first: MemberStatus.Activity, _ second: MemberStatus.Activity?) -> ClusterStatus {
        ClusterStatus(
            cluster: "prod",
            answers: [
                node(1, "leader", first), node(2, "follower", applied: 88, second),
                ("node-3.example:7001", .failure(RaftClientError(.unavailable, "node-3.example:7001: refused"))),
            ])
    }

    private let before = cluster(activity(10, writes: 1000, reads: 0), activity(50, writes: 0, reads: 0))
    private let after = cluster(
        activity(12, writes: 5000, reads: 25_000, failures: 6), activity(52, writes: 0, reads: 1))

    private var view: TopView { TopView(after, since: before) }

    @Test("It fits into 80 columns, with roles, zones, rates, latencies, lag, disks and certificates")
    func eighty() {
        let lines = view.lines(width: 80, color: false)
        #expect(
            lines == [
                "cluster prod, term 5, node 1 leads",
                "NODE ROLE     ZONE  RTT WRITE/S   P99 READ/S P99 SYNC LAG DISK CERT",
                "   1 leader   paris   -      2k 3.1ms    13k   -    -   0  34% 100d",
                "   2 follower lyon    -       0     -    0.5   -    -  12  34% 200d",
                "   3 down     nice    -       -     -      -   -    -   -    -    -",
                "0 more voters may fail", "node 3: node-3.example:7001: refused",
                "node 1 could not serve 3 calls per second",
            ])
    }

    @Test(
        "Every line fits, however narrow the terminal is, and the least important columns go first", arguments: 0...130)
    func widths(width: Int) {
        for color in [false, true] {
            for line in view.lines(width: width, color: color, showsKeys: true) {
                let text = line.replacing(#/\u{1B}\[[0-9]*m/#, with: "")
                #expect(text.count <= width)
            }
        }
        let header = view.lines(width: width, color: false)[1]
        #expect(!header.contains("ADDRESS") || header.contains("CERT"))
        #expect(width < 32 || header.contains("LAG"))
        #expect(width < 87 || header.contains("ADDRESS"))
    }

    @Test("It never has more lines than the terminal, and the last one explains the keys", arguments: 0...12)
    func heights(height: Int) {
        let lines = view.lines(width: 80, height: height, color: false, showsKeys: true)
        #expect(lines.count <= max(height, 1))
        #expect(lines.last?.hasPrefix("q quit") == true)
    }

    @Test("A key chooses the order, and again reverses it")
    func order() {
        var view = view
        func ids(after key: Character) -> String {
            let isKnown = view.press(key)
            #expect(isKnown == (key != "x"))
            return String(view.lines(color: false)[2...4].compactMap { $0.prefix(4).last })
        }
        #expect(ids(after: "x") == "123")
        #expect(ids(after: "l") == "213")
        #expect(ids(after: "l") == "312")
        #expect(ids(after: "z") == "231")
        #expect(ids(after: "c") == "123")
        #expect(Set(TopOrder.allCases.compactMap(\.rawValue.first)).count == TopOrder.allCases.count)
        #expect(!TopOrder.allCases.contains { $0.rawValue.first == "q" })
    }

    @Test("After a restart of a node there are no rates until it has answered twice")
    func restart() {
        var view = TopView(after, since: before)
        view.update(Self.cluster(Self.activity(1, writes: 7, reads: 7), nil))
        #expect(
            view.json.text.contains(
                #""id":1,"address":"node-1.example:7001","role":"leader","zone":"paris","writesPerSecond":null"#))
        view.update(Self.cluster(Self.activity(3, writes: 27, reads: 7), nil))
        #expect(view.json.text.contains(#""writesPerSecond":10"#))
    }

    @Test("Numbers and times are short")
    func numbers() {
        for (value, text) in [
            (0, "0"), (0.44, "0.4"), (7, "7"), (9.96, "10"), (999.4, "999"), (999.7, "1k"), (1234, "1.2k"),
            (99_960, "100k"), (1.25e6, "1.3M"), (3e9, "3G"),
        ] as [(Double, String)] { #expect(TopView.count(value) == text) }
        for (time, text) in [
            (.zero, "0µs"), (.microseconds(410), "410µs"), (.nanoseconds(999_600), "1ms"),
            (.microseconds(3100), "3.1ms"),
            (.milliseconds(999), "999ms"), (.seconds(12), "12s"),
        ] as [(Duration, String)] { #expect(TopView.time(time) == text) }
        #expect(TopView.time(nil) == "-")
    }

    @Test("Status and top name the lowest quota of a voter, even one that is down, and learners that are too small")
    func space() {
        func cluster(learner: UInt64, recorded: UInt64) -> ClusterStatus {
            var (first, second) = (Self.activity(1, writes: 0, reads: 0), Self.activity(1, writes: 0, reads: 0))
            (first.space.stateBytes, first.space.neededQuotaBytes) = (40 << 20, 50 << 20)
            (first.space.quotaBytes, first.space.quotaMember) = (recorded << 20, 3)
            (first.space.ownQuotaBytes, second.space.ownQuotaBytes) = (1536 << 20, learner << 20)
            return ClusterStatus(
                cluster: "prod", answers: [Self.node(1, "leader", first), Self.node(2, "learner", second)])
        }
        let lines = TopView(cluster(learner: 34, recorded: 0)).lines(color: false)
        #expect(lines.contains("40 MiB used of 1.5 GiB, the quota of node 1; 0 KiB of history"))
        #expect(lines.contains("node 2 is too small to vote: its quota is 34 MiB, and it needs 50 MiB"))
        let status = cluster(learner: 60, recorded: 100)
        #expect(status.notes.contains("node 2 would lower the quota to 60 MiB as a voter"))
        #expect(status.json.text.contains(#""quotaBytes":104857600,"quotaNode":3"#))
    }
}
