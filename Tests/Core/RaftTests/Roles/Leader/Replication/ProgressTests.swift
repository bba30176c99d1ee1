import Testing

@testable import Raft

@Suite("Replication progress of one peer")
struct ProgressTests {
    let settings = Configuration(id: 1)

    func replicating(match: LogIndex, next: LogIndex) -> Progress {
        var progress = Progress(peer: 2, nextIndex: next, now: .zero)
        progress.streamStarted(StreamID(1), nextIndex: match.next, now: .zero)
        progress.sent(last: match, bytes: 0, now: .zero)
        _ = progress.accepted(sequence: 1, through: match, now: .zero)
        return progress
    }

    @Test("A probe sends one append at a time; an accepted one opens the window")
    func probe() {
        var progress = Progress(peer: 2, nextIndex: 5, now: .zero)
        progress.streamStarted(StreamID(1), nextIndex: 5, now: .zero)
        #expect(progress.window(settings) == 16 << 10)
        progress.sent(last: 7, bytes: 300, now: .zero)
        #expect(progress.window(settings) == nil)
        #expect(progress.nextIndex == 5, "a probe advances only when it is accepted")
        let isNews = progress.accepted(sequence: 1, through: 7, now: .ms(1))
        #expect(isNews)
        #expect(progress.state == .replicate)
        #expect(progress.matchIndex == 7 && progress.nextIndex == 8)
        #expect(progress.inflight.isEmpty && progress.inflightBytes == 0)
    }

    @Test("While replicating, several appends may be in flight, limited by count and by bytes")
    func window() {
        var settings = settings
        settings.maximumInflightAppends = 3
        settings.maximumInflightBytes = 1000
        settings.maximumAppendBytes = 600
        var progress = replicating(match: 4, next: 5)
        #expect(progress.window(settings) == 600)
        progress.sent(last: 5, bytes: 600, now: .zero)
        #expect(progress.window(settings) == 400)
        progress.sent(last: 6, bytes: 100, now: .zero)
        #expect(progress.nextIndex == 7)
        progress.sent(last: 7, bytes: 100, now: .zero)
        #expect(progress.window(settings) == nil, "three messages are in flight")
        _ = progress.accepted(sequence: 2, through: 5, now: .zero)
        #expect(progress.window(settings) == 600)
        progress.sent(last: 8, bytes: 900, now: .zero)
        _ = progress.accepted(sequence: 3, through: 6, now: .zero)
        #expect(progress.window(settings) == nil, "a thousand bytes are in flight")
    }

    @Test("An append read from disk is settled only by its own acknowledgement, not by an older one")
    func diskRead() {
        var progress = replicating(match: 4, next: 5)
        progress.sent(last: 6, bytes: 10, now: .zero)
        progress.sent(last: nil, bytes: 500, now: .zero)  // from 7 on
        #expect(progress.window(settings) == nil, "its last entry is not known yet")
        _ = progress.accepted(sequence: 2, through: 6, now: .zero)
        #expect(progress.inflight.count == 1, "the read is still running; a second one would send its entries twice")
        #expect(progress.window(settings) == nil)
        _ = progress.accepted(sequence: 3, through: 9, now: .zero)
        #expect(progress.inflight.isEmpty)
        #expect(progress.nextIndex == 10)
    }

    @Test("A refusal moves back to where both logs can match, and always below the refused index")
    func refused() {
        var progress = Progress(peer: 2, nextIndex: 10, now: .zero)
        progress.streamStarted(StreamID(1), nextIndex: 10, now: .zero)
        progress.sent(last: 9, bytes: 0, now: .zero)
        progress.refused(sequence: 1, previous: 9, possibleMatch: 4, now: .zero)
        #expect(progress.nextIndex == 5)
        #expect(progress.inflight.isEmpty)
        progress.sent(last: 4, bytes: 0, now: .zero)
        progress.refused(sequence: 2, previous: 4, possibleMatch: 4, now: .zero)
        #expect(progress.nextIndex == 4, "a useless hint still moves back")
        progress.sent(last: 3, bytes: 0, now: .zero)
        progress.refused(sequence: 3, previous: 3, possibleMatch: 99, now: .zero)
        #expect(progress.nextIndex == 3)
    }

    @Test("A late refusal of an outdated append moves nothing back (R46, R47)")
    func lateRefusal() {
        var probing = Progress(peer: 2, nextIndex: 10, now: .zero)
        probing.streamStarted(StreamID(1), nextIndex: 10, now: .zero)
        probing.sent(last: 9, bytes: 0, now: .zero)
        probing.refused(sequence: 1, previous: 9, possibleMatch: 4, now: .zero)
        probing.refused(sequence: 1, previous: 9, possibleMatch: 1, now: .zero)
        #expect(probing.nextIndex == 5, "this is a duplicate of the first refusal")

        var replicating = replicating(match: 7, next: 8)
        replicating.refused(sequence: 1, previous: 6, possibleMatch: 2, now: .zero)
        #expect(replicating.state == .replicate)
        #expect(replicating.matchIndex == 7 && replicating.nextIndex == 8)
    }

    @Test("A refusal that arrives after a later acceptance still causes the refused entries to be sent again")
    func overtakenRefusal() {
        var progress = replicating(match: 4, next: 5)
        progress.sent(last: 5, bytes: 10, now: .zero)
        progress.sent(last: 6, bytes: 10, now: .zero)
        _ = progress.accepted(sequence: 2, through: 5, now: .zero)
        progress.refused(sequence: 3, previous: 5, possibleMatch: 4, now: .zero)
        #expect(progress.state == .probe && progress.nextIndex == 6 && progress.inflight.isEmpty)
    }

    @Test("A refusal while replicating returns to a probe, never below what the peer has acknowledged")
    func refusedWhileReplicating() {
        var progress = replicating(match: 7, next: 8)
        progress.sent(last: 9, bytes: 10, now: .zero)
        progress.sent(last: 12, bytes: 10, now: .zero)
        progress.refused(sequence: 2, previous: 9, possibleMatch: 2, now: .zero)
        #expect(progress.state == .probe)
        #expect(progress.nextIndex == 8 && progress.matchIndex == 7)
    }

    @Test("Reordered and repeated acknowledgements never move back (R44)")
    func reordered() {
        var progress = replicating(match: 4, next: 5)
        for last in [5, 6, 7] as [LogIndex] { progress.sent(last: last, bytes: 10, now: .zero) }
        let news = [(4, 7), (2, 5), (4, 7)].map { progress.accepted(sequence: $0.0, through: $0.1, now: .zero) }
        #expect(news == [true, false, false])
        #expect(progress.matchIndex == 7 && progress.nextIndex == 8 && progress.inflightBytes == 0)
    }

    @Test("A duplicate or outdated acknowledgement updates the match index but does not open the window")
    func answeredTwice() {
        var progress = replicating(match: 4, next: 5)
        progress.sent(last: 6, bytes: 10, now: .zero)
        progress.becomeProbe(now: .zero)
        progress.sent(last: 6, bytes: 10, now: .zero)
        let isNews = progress.accepted(sequence: 2, through: 6, now: .zero)
        #expect(isNews && progress.matchIndex == 6)
        #expect(progress.state == .probe, "the probe is in flight; each duplicate would cause one more append")
        #expect(progress.inflight.count == 1 && progress.window(settings) == nil)
        progress.refused(sequence: 2, previous: 9, possibleMatch: 8, now: .zero)
        #expect(progress.inflight.count == 1)
    }

    @Test("The match index is valid for one stream only (D10)")
    func newLifetime() {
        var progress = replicating(match: 7, next: 8)
        progress.sent(last: 9, bytes: 10, now: .zero)
        progress.streamEnded("test")
        #expect(progress.stream == nil && progress.matchIndex == 0 && progress.inflight.isEmpty)
        progress.streamStarted(StreamID(2), nextIndex: 12, now: .zero)
        #expect(progress.state == .probe && progress.nextIndex == 12 && progress.matchIndex == 0)
    }

    @Test("A new probe starts at the last known match")
    func again() {
        var progress = replicating(match: 7, next: 8)
        progress.sent(last: 20, bytes: 10, now: .zero)
        progress.becomeProbe(now: .ms(5))
        #expect(progress.state == .probe && progress.nextIndex == 8 && progress.movedAt == .ms(5))
        var fresh = Progress(peer: 2, nextIndex: 10, now: .zero)
        fresh.streamStarted(StreamID(1), nextIndex: 10, now: .zero)
        fresh.sent(last: 9, bytes: 0, now: .zero)
        fresh.becomeProbe(now: .ms(5))
        #expect(fresh.nextIndex == 10, "nothing is known, so the probe stays the same")
    }

    /// A peer that answers heartbeats after this time, with an open window.
    func away(_ roundTrip: Duration) -> Progress {
        var progress = replicating(match: 4, next: 5)
        progress.contact.roundTrip.sent(round: 1, now: .zero)
        progress.heartbeatAnswered(
            HeartbeatReply(term: 1, stream: StreamID(1), round: 1, isRejected: false), now: roundTrip)
        return progress
    }

    @Test("With two appends in flight to a near peer, a third waits for an answer until it is large enough")
    func nearPeer() {
        var progress = away(.microseconds(300))
        #expect(!progress.contact.isFarAway)
        #expect(progress.pause(beforeSending: 1, now: .ms(1)) == nil)
        progress.sent(last: 5, bytes: 10, now: .ms(1))
        #expect(progress.pause(beforeSending: 1, now: .ms(1)) == nil)
        progress.sent(last: 6, bytes: 10, now: .ms(1))
        #expect(progress.pause(beforeSending: 1, now: .ms(1)) == .untilAnswered)
        #expect(progress.pause(beforeSending: 1, now: .seconds(9)) == .untilAnswered)
        #expect(progress.pause(beforeSending: 64 << 10, now: .ms(1)) == nil)
        _ = progress.accepted(sequence: 2, through: 5, now: .ms(2))
        #expect(progress.pause(beforeSending: 1, now: .ms(2)) == nil)
    }

    @Test("To a distant peer a small append follows a sixteenth of the round trip after the one before it")
    func distantPeer() {
        var progress = away(.ms(80))
        #expect(progress.contact.isFarAway)
        progress.sent(last: 5, bytes: 10, now: .ms(100))
        progress.sent(last: 6, bytes: 10, now: .ms(101))
        #expect(progress.pause(beforeSending: 1, now: .ms(101)) == .until(.ms(106)))
        #expect(progress.pause(beforeSending: 64 << 10, now: .ms(101)) == nil)
        #expect(progress.pause(beforeSending: 1, now: .ms(106)) == nil)
    }

    @Test("Once the end of an append that is read from disk is known, the next one can follow it")
    func readFromDisk() {
        var progress = replicating(match: 4, next: 5)
        progress.sent(last: nil, bytes: 1 << 20, now: .zero)
        #expect(progress.window(settings) == nil && !progress.hasBeenSent(through: 9))
        progress.wasRead(sequence: 9, last: 7, bytes: 300)
        #expect(progress.window(settings) == nil, "another append")
        progress.wasRead(sequence: 2, last: 9, bytes: 300)
        #expect(progress.nextIndex == 10 && progress.inflightBytes == 300 && progress.hasBeenSent(through: 9))
        #expect(progress.window(settings) != nil)
        progress.becomeProbe(now: .zero)
        progress.sent(last: nil, bytes: 16, now: .zero)
        progress.wasRead(sequence: 2, last: 12, bytes: 300)
        #expect(progress.nextIndex == 5 && progress.inflightBytes == 16, "a late result changes nothing")
    }

    @Test("What a peer can read and pass on is forgotten with its stream, because it may come back as an older release")
    func release() {
        var progress = replicating(match: 4, next: 5)
        var reply = HeartbeatReply(
            term: 1, stream: StreamID(1), round: 0, isRejected: false, acceptsRelayed: true)
        reply.isWitness = true
        progress.heartbeatAnswered(reply, now: .zero)
        progress.streamStarted(StreamID(2), nextIndex: 5, now: .zero, versions: .init(cluster: .places))
        #expect(progress.facts.versions?.cluster == .places && !progress.isWitness)
        progress.streamEnded("it restarts")
        #expect(progress.facts.versions == nil)
        progress.witness.isRecorded = true
        progress.streamStarted(StreamID(3), nextIndex: 5, now: .zero)
        #expect(progress.isWitness, "so says the configuration")
    }

    @Test("Misuse breaks an invariant, which names the values")
    func violations() {
        var progress = replicating(match: 4, next: 5)
        #expect(progress.violation(logEnd: 4) == nil)
        #expect(progress.violation(logEnd: 3) == "nextIndex 5 leaves a gap after the log's end 3")
        progress.sent(last: 2, bytes: 10, now: .zero)
        #expect(progress.violation(logEnd: 9) == "matchIndex 4 is not below nextIndex 3")

        progress.becomeProbe(now: .zero)
        progress.sent(last: 5, bytes: -1, now: .zero)
        #expect(progress.violation(logEnd: 9) == "-1 bytes are in flight in 1 appends")
        progress.sent(last: 6, bytes: 10, now: .zero)
        #expect(progress.violation(logEnd: 9) == "2 appends are in flight in probe")

        progress.streamEnded("lost")
        #expect(progress.violation(logEnd: 9) == nil)
        progress.sent(last: 5, bytes: 10, now: .zero)
        #expect(progress.violation(logEnd: 9)?.hasPrefix("without a stream") == true)
    }

    @Test("No reply of a peer breaks an invariant, however late or wrong it is", arguments: 0..<20 as Range<UInt64>)
    func arbitraryReplies(seed: UInt64) {
        var random = RandomSource(seed: seed)
        func draw(upTo end: UInt64) -> UInt64 { random.next() % end }
        // The desk checks the invariants after each step.
        let desk = LeaderRulesTests.leader()
        let stream = LeaderRulesTests.stream(2)
        for _ in 0..<300 {
            let index = LogIndex(draw(upTo: desk.summary.last.index.rawValue + 3))
            let sequence = desk.rules.progress[0].nextSequence &- draw(upTo: 4)
            let hint = LogID(term: Term(draw(upTo: 5)), index: LogIndex(draw(upTo: index.rawValue + 3)))
            let outcome: AppendReply.Outcome =
                draw(upTo: 2) == 0 ? .accepted(through: index) : .conflict(previous: index, hint: hint)
            let reply = AppendReply(term: 3, stream: stream, sequence: sequence, outcome: outcome)
            desk.step(draw(upTo: 3) == 0 ? [.command("x")] : [.reply(.append(reply), from: 2)])
        }
        #expect(desk.rules.progress[0].nextSequence > 20, "the replies made the leader send")
    }

    @Test("A leader whose progress breaks an invariant stops the node")
    func stopsNode() {
        let desk = LeaderRulesTests.leader()
        var rules = LeaderRules()
        let runner = RoleRunner<LeaderRules>()
        let state = exchange(&desk.state, with: RoleRunnerTests.state())
        _ = runner.begin(&rules, state, now: .seconds(100))
        rules.progress[1].sent(last: 4, bytes: 10, now: .zero)
        var messages: [Message] = []
        guard case .stopped(let reason?)? = runner.step(&rules, &messages, now: .seconds(100)) else {
            return #expect(Bool(false), "it goes on")
        }
        #expect(reason.code == .invariantViolated)
        #expect(reason.message.contains("the progress of node 3: without a stream"))
    }

    @Test("A confirmed read round stays confirmed")
    func rounds() {
        var progress = replicating(match: 4, next: 5)
        progress.marks.confirm(round: 5)
        progress.marks.confirm(round: 3)
        #expect(progress.marks.confirmedRound == 5)
    }
}
