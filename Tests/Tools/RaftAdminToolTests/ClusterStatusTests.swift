import Foundation
import Raft
import RaftRouting
import TestSupport
import Testing

@testable import RaftAdminTool

@Suite("The status of a cluster")
struct ClusterStatusTests {
    private func node(
        _ id: UInt64, _ role: String, term: Term = 5, commit: LogIndex = 10, stopReason: String? = nil
    ) -> MemberStatus {
        MemberStatus(
            id: NodeID(id), cluster: "dev", role: role, term: term, leader: nil,
            last: LogID(term: term, index: 12), commit: commit, applied: 9, snapshot: 0,
            members: (1...3).map { .init(id: NodeID($0), address: "h:\($0)", isVoter: true) }, peers: [],
            stopReason: stopReason)
    }
    private let dead = Result<MemberStatus, RaftClientError>.failure(RaftClientError(.unavailable, "h:2: refused"))

    @Test("A healthy cluster shows one leader and its followers")
    func healthy() {
        let status = ClusterStatus(
            cluster: "dev",
            answers: [
                ("h:1", .success(node(1, "follower"))), ("h:2", .success(node(2, "leader"))),
                ("h:3", .success(node(3, "follower"))),
            ])
        #expect(status.leader == 2)
        #expect(status.term == 5)
        #expect(status.notes == [])
        #expect(
            status.table.text(color: false) == """
                NODE  ADDRESS  ROLE      TERM  LAST  COMMIT  APPLIED  CERT
                1     h:1      follower  5     12    10      9        ?
                2     h:2      leader    5     12    10      9        ?
                3     h:3      follower  5     12    10      9        ?

                """)
    }

    @Test("If members have zones, each node is shown with its own, also a lost one, and a witness as what it is")
    func zones() {
        var leader = node(2, "leader")
        for (at, zone) in ["paris", "berlin", "oslo"].enumerated() { leader.members[at].zone = zone }
        leader.members[2].isWitness = true
        let status = ClusterStatus(
            cluster: "dev",
            answers: [
                ("h:1", .failure(RaftClientError(.unavailable, "h:1: refused"))), ("h:2", .success(leader)),
                ("h:3", .success(node(3, "follower", commit: 9))),
            ])
        #expect(
            status.table.text(color: false) == """
                NODE  ADDRESS  ROLE         ZONE    TERM  LAST  COMMIT  APPLIED  CERT
                1     h:1      unreachable  paris
                2     h:2      leader       berlin  5     12    10      9        ?
                3     h:3      witness      oslo    5     12    9       9        ?

                """)
    }

    @Test("An unreachable node is named as the others know it, and everything else is still shown")
    func unreachable() {
        let status = ClusterStatus(
            cluster: "dev", answers: [("h:2", dead), ("h:1", .success(node(1, "candidate", term: 7)))])
        #expect(status.nodes.map(\.id) == [1, 2])
        #expect(status.leader == nil)
        #expect(status.term == 7)
        #expect(status.notes == ["no leader", "node 2: h:2: refused"])
        #expect(
            status.json.text
                == #"{"cluster":"dev","leader":null,"term":7,"mayFail":null,"differing":[],"nodes":[{"id":1,"address":"h:1","role":"candidate","term":7,"last":12,"commit":10,"applied":9,"snapshot":0,"reachable":true,"diskFull":false,"certificateDaysLeft":null,"backupSecondsAgo":null,"backupProblem":null,"snapshotProblem":null,"noLeaderReason":null,"unavailableReason":null,"release":null,"generation":null,"zone":null},{"id":2,"address":"h:2","role":null,"term":null,"last":null,"commit":null,"applied":null,"snapshot":null,"reachable":false,"diskFull":null,"certificateDaysLeft":null,"backupSecondsAgo":null,"backupProblem":null,"snapshotProblem":null,"noLeaderReason":null,"unavailableReason":null,"release":null,"generation":null,"zone":null}],"differences":[],"repairs":[],"space":null,"permissions":null,"copies":null,"brokenLinks":[],"zoneRisks":[],"writeStop":null,"closed":[],"overload":null}"#
        )
    }

    @Test("A leader that only this client cannot reach is named, if its followers make a majority with it")
    func unheardLeader() {
        var follower = node(1, "follower")
        follower.leader = .init(id: 2, address: "h:2")
        let status = ClusterStatus(cluster: "dev", answers: [("h:1", .success(follower)), ("h:2", dead)])
        #expect(status.leader == 2)
        #expect(status.notes.first == "node 2 leads, as its followers say, but does not answer this client")
        follower.members += (4...5).map { .init(id: NodeID($0), address: "h:\($0)", isVoter: true) }
        let few = ClusterStatus(cluster: "dev", answers: [("h:1", .success(follower)), ("h:2", dead)])
        #expect(few.leader == nil && few.notes.first?.hasPrefix("node 1 hears node 2 as leader, but too few") == true)
    }

    @Test("A member that does not share the others' hold of the versions is named")
    func partialHold() {
        var leader = node(1, "leader")
        var follower = node(2, "follower")
        func warning() -> String? {
            ClusterStatus(cluster: "dev", answers: [("h:1", .success(leader)), ("h:2", .success(follower))])
                .notes.first { $0.hasPrefix("the versions are not held") }
        }
        #expect(warning() == nil)
        leader.holdsVersion = true
        #expect(warning()?.contains("by node 2,") == true)
        follower.holdsVersion = true
        #expect(warning() == nil)
    }

    @Test("Members that hold the versions are named, and so is one that does not catch up")
    func heldAndStalled() {
        var (leader, follower) = (node(1, "leader"), node(2, "follower"))
        follower.holdsVersion = true
        leader.peers = [.init(id: 2, matchIndex: 0, isReachable: true)]
        leader.peers[0].stall = "has stored nothing for 12 s"
        let status = ClusterStatus(cluster: "dev", answers: [("h:1", .success(leader)), ("h:2", .success(follower))])
        #expect(status.notes.contains("node 2 answers but does not catch up: it has stored nothing for 12 s"))
        #expect(status.notes.contains { $0.hasPrefix("the versions are held by node 2 (--hold-cluster-version)") })
        #expect(ClusterVersionView(status).json.text.hasSuffix(#""heldBy":[2]}"#))
    }

    @Test("Control characters from the cluster reach no terminal, in a table, in a note or in JSON")
    func controlCharacters() {
        let text = "a\u{1B}[2J\u{9B}\u{202E}\nb"
        var leader = node(1, "leader", stopReason: text)
        leader.members[0].zone = text
        let status = ClusterStatus(cluster: "dev", answers: [("h:1", .success(leader))])
        let escaped = #"a\x1b[2J\xc2\x9b\xe2\x80\xae\x0ab"#
        #expect(status.table.text(color: false).contains(escaped) && status.notes.contains { $0.contains(escaped) })
        #expect(MemberView(status).json.text.contains(#"a\u001b[2J\u009b\u202e\nb"#))
        let printed = Console.printable("\u{1B}[1mbold\u{1B}[0m\u{1B}]0;title\u{07}\n", color: true)
        #expect(printed == Array("\u{1B}[1mbold\u{1B}[0m\\x1b]0;title\\x07\n".utf8))
    }

    @Test("Members that run different programs are named with them")
    func releases() {
        var leader = node(1, "leader")
        leader.release = "0.9.0 (build 0a)"
        var follower = node(2, "follower")
        follower.release = "0.8.0 (build 0b)"
        let status = ClusterStatus(cluster: "dev", answers: [("h:1", .success(leader)), ("h:2", .success(follower))])
        #expect(status.notes == ["the programs differ: 0.8.0 (build 0b) on node 2; 0.9.0 (build 0a) on node 1"])
    }

    @Test("A node's reason for having no leader is shown below the table and to programs")
    func noLeader() {
        var witness = node(3, "follower")
        witness.noLeaderReason = "the log of node 3 ends at 12@5"
        let status = ClusterStatus(cluster: "dev", answers: [("h:3", .success(witness))])
        #expect(status.notes == ["no leader", "node 3 finds no leader: the log of node 3 ends at 12@5"])
        #expect(status.json.text.contains(#""noLeaderReason":"the log of node 3 ends at 12@5","#))
    }

    @Test("An endpoint that is no member's address is shown as one to correct")
    func moved() {
        let status = ClusterStatus(
            cluster: "dev",
            answers: [
                ("h:1", .success(node(1, "leader"))), ("h:9", .failure(RaftClientError(.unavailable, "h:9: refused"))),
            ])
        #expect(
            status.notes == ["h:9: refused; no member has this address: if one has moved, correct the context file"])
    }

    @Test("A node that answers, but that the leader cannot work with, is shown with the reason")
    func cutOff() {
        var leader = node(1, "leader")
        leader.peers = [
            .init(id: 2, matchIndex: 0, isReachable: false), .init(id: 3, matchIndex: 0, isReachable: false),
        ]
        leader.peers[0].failure = "old:2: refused"
        leader.peers[1].incompatibility = "runs an older release"
        var three = node(3, "follower")
        func notes() -> [String] {
            ClusterStatus(
                cluster: "dev",
                answers: [("h:1", .success(leader)), ("h:2", .success(node(2, "candidate"))), ("h:3", .success(three))]
            ).notes
        }
        let unreachable = "node 1 leads, but cannot reach node 2: old:2: refused"
        #expect(notes() == [unreachable, "node 3 gets no entries from node 1: it runs an older release"])
        three.isRemoved = true
        #expect(notes().count == 2 && notes()[1].hasPrefix("node 3 was removed from the cluster; stop it"))
    }

    @Test("Two clusters of one name have two leaders, and each says why it cannot reach the other")
    func twoClusters() {
        var (old, new) = (node(1, "leader", term: 5), node(2, "leader", term: 6))
        old.peers = [.init(id: 2, matchIndex: 0, isReachable: false)]
        old.peers[0].failure = "node 1 belongs to another cluster of the name dev"
        new.peers = []
        let status = ClusterStatus(cluster: "dev", answers: [("h:1", .success(old)), ("h:2", .success(new))])
        #expect(
            status.notes == [
                "node 1 leads, but cannot reach node 2: node 1 belongs to another cluster of the name dev"
            ])
    }

    @Test("An unreachable node that no other node knows is named once by its address")
    func stranger() {
        let status = ClusterStatus(
            cluster: "dev", answers: [("h:9", .failure(RaftClientError(.unavailable, "h:9: refused")))])
        #expect(status.notes == ["no leader", "h:9: refused"])
    }

    @Test("A leader of an older term is not shown as the leader")
    func twoLeaders() {
        let status = ClusterStatus(
            cluster: "dev",
            answers: [("h:1", .success(node(1, "leader", term: 5))), ("h:2", .success(node(2, "leader", term: 6)))])
        #expect(status.leader == 2)
        #expect(status.term == 6)
    }

    @Test("A program's version is raised only if every member runs exactly that one, and is reached only in all groups")
    func programVersions() {
        func versions(running: [UInt32?], inUse: [UInt32] = [1]) -> ProgramVersions {
            var versions = ProgramVersions()
            for used in inUse {
                let members = running.enumerated().map { position, version in
                    var status = node(UInt64(position + 1), position == 0 ? "leader" : "follower")
                    status.programVersion = version
                    status.policy.applicationVersion = used
                    return status
                }
                versions.add(ClusterStatus(cluster: "dev", answers: members.map { ("h:\($0.id)", .success($0)) }))
            }
            return versions
        }
        for running: [UInt32?] in [[2, 2, 1], [3, 3, 3]] {
            #expect(versions(running: running).refusal(ofRaisingTo: 2)?.code == .refused)
        }
        #expect(versions(running: [2, 2]).refusal(ofRaisingTo: 2)?.code == .unavailable)
        #expect(versions(running: [3, 3, 3], inUse: [3]).refusal(ofRaisingTo: 2)?.code == .refused)
        let half = versions(running: [2, 2, 2], inUse: [1, 2])
        #expect(half.refusal(ofRaisingTo: 2) == nil && !half.hasReached(2))
        #expect(half.text.contains("node 3 runs version 2\nversion 1 is in use in 1 of 2 groups\n"))
        #expect(versions(running: [2, 2, 2], inUse: [2, 2]).hasReached(2))
    }

    @Test("The version of the cluster is that of the most recent answer, beside what each member can read")
    func versions() {
        var (ahead, behind) = (node(1, "leader"), node(3, "follower", commit: 7))
        ahead.policy.version = .lowest
        ahead.supportedVersion = .newest
        behind.supportedVersion = .lowest
        ahead.policy.applicationVersion = 3
        let view = ClusterVersionView(
            ClusterStatus(
                cluster: "dev", answers: [("h:3", .success(behind)), ("h:2", dead), ("h:1", .success(ahead))]))
        #expect(
            view.text == """
                cluster version 7
                node 1 can read version 8
                node 2 did not answer
                node 3 can read version 7

                """)
        #expect(
            view.json.text
                == #"{"version":7,"commandVersion":3,"members":"#
                + #"[{"id":1,"version":8},{"id":2,"version":null},{"id":3,"version":7}],"heldBy":[]}"#)
    }

    @Test("Members that were not asked are found through the answers, once each")
    func missing() {
        let answers: [(endpoint: String, result: Result<MemberStatus, RaftClientError>)] = [
            ("h:1", .success(node(1, "leader"))), ("h:2", dead),
        ]
        #expect(ClusterStatus.missing(answers) == ["h:3"])
        // Node 1 was asked under another address and has answered, so it is not missing.
        #expect(ClusterStatus.missing([("elsewhere:1", .success(node(1, "leader")))]) == ["h:2", "h:3"])
        #expect(ClusterStatus.missing([("h:2", dead)]) == [])
    }

    @Test("A stopped node shows its reason")
    func stopped() {
        let status = ClusterStatus(
            cluster: "dev", answers: [("h:1", .success(node(1, "stopped", stopReason: "no space left")))])
        #expect(status.notes.contains("node 1 has stopped: no space left"))
    }

    @Test("The table shows the days left for each certificate, and problems are listed below it")
    func certificates() {
        var node = node(1, "leader")
        node.certificates = .init(
            identity: "raft://dev/peer/1", notAfter: 0, daysLeft: 6, authorityNotAfter: 0,
            problem: "its certificate expires in 6 days")
        let status = ClusterStatus(cluster: "dev", answers: [("h:1", .success(node))])
        #expect(status.table.text(color: false).contains(" 6d\n"))
        #expect(status.notes.contains("node 1: its certificate expires in 6 days"))
        #expect(status.json.text.contains(#""certificateDaysLeft":6"#))
        node.certificates?.daysLeft = 0
        #expect([-7300, -2500, -9, 1].map { node.certificates?.timeLeft(now: $0) } == ["2h", "41m", "9s", "0d"])
        node.certificates?.daysLeft = -1
        let late = ClusterStatus(cluster: "dev", answers: [("h:1", .success(node))])
        #expect(late.table.text(color: false).contains(" -1d\n"))
        #expect(late.json.text.contains(#""certificateDaysLeft":0"#))
    }

    @Test("The newest backup of any member counts, and a member that cannot make backups says why")
    func backups() {
        var (one, two) = (node(1, "leader"), node(2, "follower"))
        one.backups = .init(
            interval: .seconds(3600), count: 1, newest: .init(index: 5, age: .seconds(90_000)), isWriting: false,
            problem: "there is no folder /backup")
        two.backups = .init(interval: .seconds(3600), count: 0, newest: nil, isWriting: true, problem: nil)
        func notes() -> [String] {
            ClusterStatus(cluster: "dev", answers: [("h:1", .success(one)), ("h:2", .success(two))]).notes
        }
        #expect(
            notes() == [
                "the newest backup is 25 h old, on node 1", "node 1 makes no backups: there is no folder /backup",
            ])
        two.backups?.newest = .init(index: 9, age: .seconds(125))
        #expect(notes().first == "the newest backup is 2 min old, on node 2")
        one.backups = nil
        two.backups?.newest = nil
        #expect(notes() == ["there is no regular backup yet"])
    }

    @Test("A node with a full disk reports it")
    func full() {
        var full = node(1, "leader")
        full.logShortage = "cannot write 4096 bytes"
        let status = ClusterStatus(cluster: "dev", answers: [("h:1", .success(full))])
        #expect(status.notes.contains("node 1: its disk is full: cannot write 4096 bytes"))
    }
}

@Suite("The context file")
struct ClusterContextTests {
    private func load(_ text: String) throws -> ClusterContext {
        let directory = try TemporaryDirectory()
        try text.write(toFile: directory.file("context.json"), atomically: true, encoding: .utf8)
        return try ClusterContext.load(directory.file("context.json"))
    }

    @Test("Relative paths in the file refer to its own directory")
    func relativePaths() throws {
        let directory = try TemporaryDirectory()
        let context = ClusterContext(
            cluster: "dev", endpoints: ["a:1"], ca: "c/ca.pem", client: .init(certificate: "../x.pem", key: "/k.pem"),
            admin: nil)
        try context.write(directory.file("context.json"))
        let loaded = try ClusterContext.load(directory.file("context.json"))
        #expect(loaded.ca == directory.file("c/ca.pem"))
        #expect(loaded.client?.certificate.hasSuffix("/x.pem") == true)
        #expect(loaded.client?.certificate.contains("..") == false)
        #expect(loaded.client?.key == "/k.pem")
        #expect(loaded.admin == nil)
    }

    @Test(
        "An invalid file is refused with what is wrong",
        arguments: [
            ("", "it is not JSON"), ("{", "it is not JSON; check its commas"),
            (#"{"endpoints":["a:1"],"ca":"x"}"#, "\"cluster\" is missing"),
            (#"{"cluster":"c","endpoints":"a:1","ca":"x"}"#, "\"endpoints\" has the wrong type"),
            (#"{"cluster":"c","endpoints":[],"ca":"x"}"#, "names no endpoints"),
            (#"{"cluster":"c","endpoints":["a"],"ca":"x"}"#, "\"a\" is not HOST:PORT"),
        ])
    func malformed(_ text: String, _ part: String) {
        let failure = #expect(throws: Failure.self) { try load(text) }
        #expect(failure?.code == .usage)
        #expect(failure?.message.contains(part) == true, "\(failure?.message ?? "")")
    }

    @Test("The error for a missing file says how to get one")
    func missing() {
        let failure = #expect(throws: Failure.self) { try ClusterContext.load("/nonexistent/context.json") }
        #expect(failure?.code == .usage)
        #expect(failure?.message.contains("raft dev") == true)
        #expect(failure?.message.hasSuffix(#""key": "admin-key.pem"}}"#) == true)
        #expect(failure?.message.contains("\n") == false)
    }

    @Test("A directory means the context.json in it, and the error names that file if it is missing")
    func directory() throws {
        let directory = try TemporaryDirectory()
        let failure = #expect(throws: Failure.self) { try ClusterContext.load(directory.path + "/") }
        #expect(failure?.message.hasPrefix("no context file at \(directory.path)/context.json; ") == true)
        // This also checks the example that the error shows.
        try ClusterContext.example.write(
            toFile: directory.file("context.json"), atomically: true, encoding: .utf8)
        let context = try ClusterContext.load(directory.path)
        #expect(context.cluster == "prod")
        #expect(context.endpoints == ["a.example:7001", "b.example:7001"])
        #expect(context.admin?.key == directory.file("admin-key.pem"))
        #expect(try ClusterContext.load(directory.path + "/") == context)
    }
}
