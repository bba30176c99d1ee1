import RaftCampaigns
import TestSupport
import Testing

/// Scenarios with mistakes must fail at the right line and with the right reason.
@Suite("The language of scenarios", .heavy)
struct LanguageTests {
    /// Runs `text` below `settings` and returns the failure, or nil if it passes.
    private func failure(_ text: String, settings: String = "nodes 3") -> ScenarioFailure? {
        do throws(ScenarioFailure) {
            _ = try Scenario(name: "test", text: "# A title.\n# A source.\n\(settings)\n\(text)").run()
            return nil
        } catch {
            return error
        }
    }

    @Test(
        "A line that cannot be parsed is refused with its number and what was expected",
        arguments: [
            ("crsh 2", "not a statement"), ("crash", "nodes"), ("wait 3 parsecs", "us, ms or s"),
            ("start all now", "unexpected \"now\""), ("expect node 1: tall", "a role"), ("drop frogs 1 -> 2", "a kind"),
            ("put x=1 at", "a node"), ("nodes 5", ""), ("end repeat", "no repeat block to end"),
            ("repeat 3 times", "no end"), ("ghost 2 grants 1 vote", "owner"), ("expect A fine", "ok, refused"),
            ("node 1 begins log 1..x@2", "a range of entries"), ("at 3 s: dance 2", "a fault with a time"),
            ("put x at 1", "put x=5"), ("ask 1 to dance", "a membership change"), ("ask 1 add 2", "\"to\""),
            ("now: dance 2", "not a fault"), ("builds of 1 go", "go on"), ("push snapshot 3", "\"at\""),
            ("crash 1 after 2 losing power", "changes"),
            ("nodes 0", "1 to 100 nodes"), ("nodes 18446744073709551615", "1 to 100 nodes"),
            ("wait 1e300 s", "a time must be between"), ("wait nan s", "a time must be between"),
            ("wait -1 s", "a time must be between"),
            ("disk of 1 takes 1..3333333333333300 ms", "a time must be between"),
            ("disk of 1 takes -1..3 ms", "a time must be between"),
            ("nodes 1 2 begin term 1, log 0..18446744073709551615@1", "more than 100000 entries"),
            ("node 1 is in zone a", "the name of a zone"), ("start 1 with wings", "election timeout, heartbeat"),
            ("node 1 runs with release 9", "cluster versions are"), ("zones east are 1 ms apart", "\"and\""),
            ("from now on it rains", "network takes"), ("ask 1 to keep 2 copies warm", "unexpected \"warm\""),
            ("expect A is on 1", "disks of"), ("put 1 values of 99999999999 bytes at 1", "at most"),
            ("cut 1 from 2 for 8 s in every 8 s", "longer than the fault"), ("cut 1 from 2 above 1400", "\"bytes\""),
            ("cut zone", "the name of a zone"), ("disk of 1 takes 1..2 s for ever", "a time"),
        ])
    func unreadable(line: String, reason: String) {
        let failure = failure("\(line)")
        if line == "nodes 5" {
            // A setting in a place where settings are allowed.
            #expect(failure == nil)
        } else {
            #expect(failure?.line == 4 && failure?.reason.contains(reason) == true, "\(String(describing: failure))")
        }
    }

    @Test("A failure shows the file, the line, the reason, and the state of each node")
    func shown() {
        let lines = failure("start all\nexpect A ok")?.description.split(separator: "\n") ?? []
        #expect(lines.prefix(2) == ["test:5: expect A ok", "    call A does not exist"])
        #expect(lines.count == 5 && lines.dropFirst(2).allSatisfy { $0.hasPrefix("    ") })
    }

    @Test("A setting after the first statement is refused")
    func settingsFirst() {
        #expect(failure("start all\nnodes 5")?.reason == "settings must come before the first statement")
    }

    static let untruths: [(lines: String, reason: String)] = [
        ("start all\nwait until a leader\nexpect no leader", "leads"),
        ("start all\nwithin 100 ms a leader", "there is no leader"),
        ("start all\nwait until a leader\nexpect a leader for 1 s\nexpect no leader for 1 s", "leads"),
        ("start all\nwait until one leader\nexpect node 1: term 9", "term 1"),
        ("start all\nwait 1 s\nexpect node 1: log 2@7", "its disk holds [2@1]"),
        ("start all\nwait 1 s\nexpect node 1: vote none", "its vote is"),
        ("start all\nwait 1 s\nexpect node 1: commit at least 3", "commit 2"),
        ("start 1 2\nwait 1 s\nexpect all agree", "node 3 is down"),
        ("start all\nwait 1 s\nexpect entry 3@1 committed", "committed: [1@0, 2@1]"),
        ("start all\nwait 1 s\nexpect entry 2@1 not committed", "committed: [1@0, 2@1]"),
        ("mark M\nstart all\nwait 1 s\nexpect no votes all -> all since M", "were sent"),
        ("start all\nwait 1 s\nmark M\ncrash the leader\nwait 1 s\nexpect same leader since M", "leader was"),
        ("start all\nwait 1 s\nmark M\ncrash the leader\nwait 1 s\nexpect terms of all unchanged since M", "was 1"),
        ("start 1\nput x=1 at 1 as A\nexpect A ok", "A is refused"),
        ("start all\nwait 1 s\nput x=1 at the leader as A\nexpect A refused", "A is ok"),
        ("start all\nwait 1 s\nput x=1 at the leader as A\nwait 1 s\nexpect A pending", "A is ok"),
        ("start all\nexpect A ok", "call A does not exist"),
        ("start all\nwait 1 s\nexpect node 1: voters 1 2", "voters [1, 2, 3]"),
        ("start all\nwait 1 s\nexpect node 1: learners 3", "learners []"),
        ("start all\nwait 1 s\nexpect node 1: joint", "voters 1, 2, 3"),
        ("start all\nwait 1 s\nexpect node 1: removed", "is not removed"),
        ("start all\nwait 1 s\nexpect node 1: snapshot at least 1", "snapshot 0"),
        ("start all\nwait 1 s\nexpect node 1: purged at least 1", "purged 0"),
        ("start all\nwait 1 s\nask the leader to remove 9 as A\nexpect A ok", "A is refused"),
        (
            "snapshots by hand\nstart all\nwait 1 s\nbuilds of the leader hang\nsnapshot at the leader as S\nexpect S ok",
            "S is pending"
        ),
        (
            "start all\nwait 1 s\nput x=1 at the leader as A\nexpect A ok\nread at the leader as R\nexpect R ok\nexpect R does not see A",
            "saw"
        ),
        (
            "start all\nwait 1 s\nput x=1 at the leader as A\nexpect A ok\nread x at the leader as R\nexpect R ok\nexpect R reads 2",
            "R read 1"
        ),
        ("start all\nwait 1 s\nread y at the leader as R\nexpect R ok\nexpect R reads 2", "R read nothing"),
        ("start all\nwait 1 s\nat 1500 ms: start 1", "that time has passed"),
        ("start all\nat 2 s: pause 1 for 1 s\nat 2001 ms: crash 2\nexpect node 2: follower", "is down"),
        ("expect node Old is down", "no node is called Old"),
        ("start all\nstart 1 with release 7", "node 1 is running"),
        ("zones east and west are 1 ms apart", "no node is in zone east"),
        ("node 3 is a witness\nstart all\nput x=1 at 3", "is a witness"),
        (
            "start all\nlet only 1 campaign\nwait until node 1 leads\ncrash 3\nwait 1 s\nexpect entry 2@1 is on the disks of 1 3",
            "on the disks of [1, 2]"
        ),
        ("start all\nwait 1 s\nexpect entry 2@1 is only on the disks of 1 2", "on the disks of [1, 2, 3]"),
        ("node 3 is a witness\nstart all\nwait 1 s\nexpect entry 2@1 is on the disk of 3", "on the disks of [1, 2]"),
        (
            "nodes 1 2 3 are in zone east, unnamed\nstart all\nwait 1 s\nput x=1 at the leader as A\nexpect A ok\nexpect A is in 2 zones",
            "in the zones [\"east\"]"
        ),
        ("start all\nexpect A is in 1 zones", "write A does not exist"),
        ("node 2 is in zone east, unnamed\nstart all\nwait 1 s\nexpect node 1: zone of 2 east", "zone of 2 none"),
        ("start all\nwait 1 s\nexpect node 1: witnesses 3", "witnesses []"),
        ("start all\nwait 1 s\nexpect node 1: copies 2", "copies 1"),
        ("start all\nwait 1 s\nexpect node 1: recorded timeout at least 1 ms", "recorded timeout none"),
        ("start all\nwait 1 s\nexpect node 1: cluster version 7", "cluster version 8"),
        ("start all\nwait 1 s\nexpect node 1: application version 2", "application version 0"),
        ("start all\nwait 1 s\nexpect node 1: holders none", "holders unknown"),
        ("start 9", "there is no node 9"),
        ("release held", "no messages are held"),
        ("ghost 2 follows", "not a ghost"),
        ("expect granted", "no ghost has sent a request"),
        ("start 1\nfinally converge without 2 3", "did not converge"),
    ]

    @Test("A condition that does not hold is reported with the actual state", arguments: untruths)
    func untrue(lines: String, reason: String) {
        let failure = failure(lines, settings: "nodes 3\nincarnations are not bound")
        #expect(failure?.line == 4 + lines.split(separator: "\n").count)
        #expect(failure?.reason.contains(reason) == true, "\(String(describing: failure))")
        #expect(failure?.nodes.count == 3)
    }

    static let lastingFaults = [
        // A cut heals by itself.
        "cut 1 from 3 for 2 s\nput x=1 at 1\nexpect node 3: commit at most 2 for 1900 ms\nwithin 3 s all agree",
        // It comes back, until it is healed.
        """
        cut zone east -> zone south for 1 s in every 5 s\nput x=1 at 1\nwait 4900 ms\nexpect all agree\nwait 200 ms
        put x=2 at 1\nexpect node 3: commit at most 3 for 800 ms\nheal\nwait 4200 ms\nput x=3 at 1\nwait 300 ms
        expect all agree
        """,
        // Small entries pass, until a large one stalls the connection. The next one stalls too, unless the fault has ended.
        """
        cut 1 from 3 above 1400 bytes for 3 s\nput x=1 at 1\nwait 300 ms\nexpect all agree
        put 1 values of 2000 bytes at 1\nwait 100 ms\nmark M\nwait 5700 ms\nexpect no heartbeat replies 3 -> 1 since M
        expect node 3: commit at most 3\nwithin 2 s all agree
        """,
        """
        cut 1 from 3 above 1400 bytes\nput 1 values of 2000 bytes at 1\nwait 1 s\nmark M
        expect node 3: durable at most 2 for 6 s\nexpect at least 1 append replies 3 -> 1 since M
        """,
        // A disk recovers.
        """
        disk of 3 takes 900..910 ms for 2 s\nput x=1 at 1\nexpect node 3: durable at most 2 for 800 ms\nwait 2 s
        put x=2 at 1\nwithin 100 ms node 3: durable 4
        """,
    ]

    @Test("Faults end, recur and spare small messages as their statements say", arguments: lastingFaults)
    func lasting(lines: String) {
        let settings = "nodes 3\nincarnations are not bound\nnode 1 is in zone east\nnode 3 is in zone south"
        let start = "start all\nlet only 1 campaign\nwait until node 1 leads\nwait 1 s"
        let failure = failure("\(start)\n\(lines)\nlet all campaign\nfinally converge", settings: settings)
        #expect(failure == nil)
    }

    static let ghosts = "nodes 3\nreal 1\nelection timeout 5..10 s\nnodes 1 2 begin term 1, log 2@1"

    @Test(
        "Every part of a node's reply to a ghost is compared",
        arguments: [
            ("ghost 2 asks 1 for its vote in term 2, last 2@1\nexpect refused", "isGranted: true"),
            ("ghost 2 asks 1 for its vote in term 2, last 1@0\nexpect granted", "isGranted: false"),
            ("ghost 2 asks 1 for its vote in term 2, last 1@0\nexpect refused in term 3", "isGranted: false"),
            ("ghost 2 asks 1 for its vote in term 2, last 2@1\nexpect no answer", "the reply is"),
            ("ghost 2 appends to 1 in term 1: previous 2@1, entries 3@1\nexpect accepted through 4", "accepted"),
            ("ghost 2 appends to 1 in term 1: previous 9@1\nexpect conflict at 9, hint 1@0", "conflict"),
            ("ghost 2 appends to 1 in term 0: previous 1@0\nexpect rejected in term 2", "rejected"),
            ("ghost 2 sends a heartbeat to 1 in term 0\nexpect confirmed", "isRejected: true"),
            ("ghost 2 grants 1's vote", "ghost 2 has received no vote request from node 1"),
            (
                "disk of 1 hangs\nghost 2 asks 1 for its vote in term 2, last 2@1\nexpect granted",
                "no reply has arrived"
            ),
        ])
    func answers(lines: String, reason: String) {
        let failure = failure("start 1\nwait 100 ms\n\(lines)", settings: Self.ghosts)
        #expect(failure?.reason.contains(reason) == true, "\(String(describing: failure))")
    }

    @Test("The checker finds a violation that a ghost causes")
    func checked() {
        // Entry 2 is on two disks. That is a majority of three nodes, but not of five.
        let lines = """
            start 1
            wait 100 ms
            ghost 2 appends to 1 in term 2: previous 2@1, entries 3@2, commit 2
            expect accepted through 3
            """
        #expect(failure(lines, settings: Self.ghosts) == nil)
        let five = Self.ghosts.replacing("nodes 3", with: "nodes 5")
        #expect(failure(lines, settings: five)?.reason.hasPrefix("I6") == true)
    }
}
