import Testing

@testable import Raft

@Suite("A leader and its distant peers")
struct LeaderRulesPeersTests {
    typealias LeaderDesk = Desk<LeaderRules>

    /// The appends to this peer among these effects.
    static func appends(_ peer: NodeID, _ acts: [Act]) -> [AppendRequest] {
        acts.compactMap { if case .append(peer, _, let request, _) = $0 { request } else { nil } }
    }

    /// A command that is large enough to be passed on.
    static let large = Message.command(String(repeating: "x", count: 2000))

    // MARK: Entries from disk

    @Test("Entries that are read from disk follow each other without waiting for the peer")
    func readsFollow() {
        let desk = LeaderRulesTests.leader(configure: {
            $0.maximumTailBytes = 0
            $0.maximumAppendBytes = 100
        })
        for text in ["a", "b", "c", "d"] { desk.step([.command(text), .durable(desk.lastWrite!)]) }
        desk.step([.durable(desk.lastWrite!)])
        desk.step([.streamEnded(3, LeaderRulesTests.stream(3), reason: "test")])
        desk.step([.streamStarted(3, StreamID(23))])
        func reads(_ acts: [Act]) -> [LogIndex] { Self.appends(3, acts).map(\.previous.index) }
        let sequence = Places.progress(3, desk).nextSequence - 1
        let conflict = AppendReply(
            term: 3, stream: StreamID(23), sequence: sequence, outcome: .conflict(previous: 7, hint: LogID(3, 3)))
        #expect(reads(desk.step([.reply(.append(conflict), from: 3)]).acts) == [3], "a probe")
        let accepted = desk.step([
            LeaderRulesTests.accepted(3, 4, stream: StreamID(23), sequence: sequence + 1)
        ])
        #expect(reads(accepted.acts) == [4])
        func read(_ last: LogIndex, _ sequence: UInt64) -> [Act] {
            desk.step([
                .appendRead(ReadAppend(peer: 3, stream: StreamID(23), sequence: sequence, last: last, bytes: 40))
            ])
            .acts
        }
        #expect(read(5, sequence + 9).isEmpty, "of another append")
        #expect(reads(read(5, sequence + 2)) == [5], "before the peer has answered")
        #expect(reads(read(6, sequence + 3)) == [6])
        #expect(read(7, sequence + 4).isEmpty, "that was the last entry")
    }

    @Test("A small append to a distant peer wakes the leader when it may be sent")
    func pause() throws {
        let desk = LeaderRulesTests.leader()
        desk.now += .ms(100)
        desk.step([.tick])
        desk.now += .ms(80)
        desk.step([Places.beats(2, desk), Places.beats(3, desk)])
        for text in ["a", "b"] { #expect(Self.appends(2, desk.step([.command(text)]).acts).count == 1) }
        #expect(Self.appends(2, desk.step([.command("c")]).acts).isEmpty)
        let due = desk.now + .ms(5)
        #expect(desk.rules.deadline(desk.state) == due)
        desk.now = due
        let sent = Self.appends(2, desk.step([.tick]).acts)
        #expect(sent.map(\.previous.index) == [5] && sent.first?.last.index == 6)
    }

    @Test("Peers hear of a lone commit at once, and in a streak from the next append or a later heartbeat")
    func notices() {
        let desk = LeaderRulesTests.leader()
        desk.now += .ms(100)
        desk.step([.tick])
        func commits(_ acts: [Act]) -> [NodeID: LogIndex] {
            var commits: [NodeID: LogIndex] = [:]
            for act in acts { if case .heartbeat(let peer, let beat) = act { commits[peer] = beat.commit } }
            return commits
        }
        desk.step([.command("a")])
        desk.step([.durable(desk.lastWrite!)])
        #expect(commits(desk.step([LeaderRulesTests.accepted(2, 4, sequence: 2)]).acts) == [2: 4])
        #expect(commits(desk.step([LeaderRulesTests.accepted(3, 4, sequence: 2)]).acts) == [3: 4])
        #expect(desk.rules.deadline(desk.state) == desk.rules.nextHeartbeat, "a lone write sets no timer")

        desk.now += .ms(1)
        desk.step([.command("b")])
        desk.step([.durable(desk.lastWrite!)])
        #expect(commits(desk.step([LeaderRulesTests.accepted(2, 5, sequence: 3)]).acts).isEmpty)
        #expect(desk.rules.deadline(desk.state) == desk.now + .ms(1))
        desk.now += .ms(1)
        #expect(commits(desk.step([.tick]).acts) == [2: 5], "node 3 has not accepted the entry")
        desk.step([LeaderRulesTests.accepted(3, 5, sequence: 3)])
        #expect(desk.rules.deadline(desk.state) == desk.now + .ms(1))
        desk.step([.command("c")])
        #expect(desk.rules.deadline(desk.state) == desk.rules.nextHeartbeat, "the append has told node 3")
    }

    // MARK: Neighbours

    /// Nodes 2 and 3 are together in a distant zone, node 4 is alone in another one. Everybody holds entry 3.
    private static func zones(configure: (inout Configuration) -> Void = { _ in }) throws -> LeaderDesk {
        try Places.leader(configure: configure)
    }

    @Test("Entries cross the way to a distant zone once, and one member there passes them on to the others")
    func relayTargets() throws {
        let desk = try Self.zones()
        let acts = desk.step([Self.large]).acts
        let request = try #require(Self.appends(2, acts).first)
        let expected = AppendRequest.RelayTarget(node: 3, stream: LeaderRulesTests.stream(3), sequence: 2)
        #expect(request.relayTargets == [expected] && Self.appends(3, acts).isEmpty)
        #expect(Self.appends(4, acts).first?.relayTargets == [])
        #expect(Places.progress(3, desk).relay.entrySender == 2 && Places.progress(3, desk).nextIndex == 5)
        desk.step([.durable(desk.lastWrite!), Places.acknowledges(3, desk), Places.acknowledges(4, desk)])
        #expect(desk.commitIndex == 4 && Places.progress(3, desk).matchIndex == 4, "each answers for itself")
    }

    @Test("Small entries go straight to each member, but never past others that a neighbour still passes on")
    func smallEntries() throws {
        let desk = try Self.zones()
        let direct = desk.step([.command("a")]).acts
        #expect(Self.appends(2, direct).first?.relayTargets == [] && Self.appends(3, direct).count == 1)
        desk.step([Places.acknowledges(2, desk), Places.acknowledges(3, desk)])
        desk.step([Self.large])
        let behind = desk.step([.command("b")]).acts
        #expect(Self.appends(2, behind).first?.relayTargets.map(\.node) == [3] && Self.appends(3, behind).isEmpty)
    }

    @Test("A member of an earlier release neither passes entries on nor gets them from a neighbour")
    func earlierRelease() throws {
        for old in [2, 3] as [NodeID] {
            let desk = try Self.zones()
            desk.step([Places.beats(old, desk, acceptsRelayed: false)])
            let acts = desk.step([Self.large]).acts
            for peer in [2, 3] as [NodeID] {
                #expect(Self.appends(peer, acts).map(\.relayTargets) == [[]], "\(old), \(peer)")
            }
        }
    }

    @Test("Entries that a neighbour has lost are sent again after an election timeout, and then directly for a while")
    func lost() throws {
        let desk = try Self.zones()
        desk.step([Self.large])
        desk.step([.durable(desk.lastWrite!), Places.acknowledges(2, desk), Places.acknowledges(4, desk)])
        Places.pass(.ms(900), desk, answering: [2: .ms(1), 4: .ms(1)])
        #expect(Places.progress(3, desk).awaitsRelay)
        var acts: [Act] = []
        for _ in 0..<3 {
            desk.now += .ms(100)
            acts += desk.step([2, 3, 4].map { Places.beats($0, desk) } + [.tick]).acts
        }
        #expect(Self.appends(3, acts).first?.previous.index == 3, "from the last entry that it is known to hold")
        desk.step([Places.acknowledges(3, desk)])
        let again = desk.step([Self.large]).acts
        #expect(Self.appends(2, again).first?.relayTargets == [] && Self.appends(3, again).count == 1)
        desk.step([2, 3, 4].map { Places.acknowledges($0, desk) } + [.durable(desk.lastWrite!)])
        Places.pass(.seconds(11), desk, answering: [2: .ms(1), 3: .ms(1), 4: .ms(1)])
        desk.applyAll()
        #expect(Self.appends(2, desk.step([Self.large]).acts).first?.relayTargets.map(\.node) == [3], "another attempt")
    }

    @Test("Entries that have not reached the relay either are given four election timeouts")
    func slowRelay() throws {
        let desk = try Self.zones { $0.timingBounds = nil }
        desk.step([Self.large])
        desk.step([.durable(desk.lastWrite!)])
        #expect(Self.appends(3, Places.stall(.ms(3900), desk, beating: [2, 3, 4])).isEmpty)
        #expect(Self.appends(3, Places.stall(.ms(300), desk, beating: [2, 3, 4])).count == 1)
    }

    @Test("When a neighbour that passes entries on is lost, the others get theirs at once")
    func relayDies() throws {
        let desk = try Self.zones()
        desk.step([Self.large])
        let acts = desk.step([.streamEnded(2, LeaderRulesTests.stream(2), reason: "it died")]).acts
        #expect(Self.appends(3, acts).map(\.previous.index) == [3])
        #expect(Places.progress(3, desk).relay.entrySender == nil)
    }

    @Test(
        "A transfer waits for entries that a neighbour passes on to its target, because the order could overtake them")
    func transfer() throws {
        let desk = try Self.zones()
        desk.step([Self.large])
        #expect(!desk.step([.transfer(to: 3, Caller().completion)]).acts.contains { $0.kind == "timeout-now" })
        #expect(desk.step([Places.acknowledges(3, desk)]).acts.contains { $0.kind == "timeout-now" })
    }

    // MARK: Reads

    @Test("With distant voters, rounds for reads overlap, and each read is confirmed by a round that began after it")
    func overlappingReads() {
        let desk = LeaderRulesTests.leader()
        desk.now += .ms(100)
        desk.step([.tick])
        desk.now += .ms(80)
        desk.step([Places.beats(2, desk), Places.beats(3, desk)])
        func isServed(_ acts: [Act]) -> Bool { acts.contains(.serveReads(1, at: 3)) }
        func beats(_ round: UInt64) -> [Act] { desk.step([LeaderRulesTests.beats(2, round: round)]).acts }
        func rounds(_ acts: [Act]) -> Set<UInt64> {
            Set(acts.compactMap { if case .heartbeat(_, let beat) = $0 { beat.round } else { nil } })
        }
        let first = rounds(desk.step([.read(PendingCall())]).acts)
        #expect(first == [2])
        #expect(rounds(desk.step([.read(PendingCall())]).acts).isEmpty, "too soon for another round")
        let due = desk.now + .microseconds(2500)
        #expect(desk.rules.deadline(desk.state) == due)
        desk.now = due
        #expect(rounds(desk.step([.tick]).acts) == [3])
        #expect(!isServed(beats(1)))
        #expect(isServed(beats(2)) && !isServed(beats(2)), "the first read alone")
        #expect(isServed(beats(3)))
        #expect(desk.rules.reads.isEmpty && desk.rules.reads.nextRoundAt == nil)
    }

    @Test(
        "The nearest quorum sets the time between rounds for reads, not the furthest member",
        arguments: [(Duration.ms(32), Duration?.some(.ms(1))), (.ms(4), .microseconds(500)), (.ms(1), nil)])
    func readSpacing(near: Duration, spacing: Duration?) {
        let desk = LeaderRulesTests.leader()
        desk.now += .ms(100)
        desk.step([.tick])
        desk.now += near
        desk.step([Places.beats(2, desk)])
        desk.now += .ms(80) - near
        desk.step([Places.beats(3, desk)])
        desk.step([.read(PendingCall())])
        desk.step([.read(PendingCall())])
        #expect(desk.rules.reads.nextRoundAt == spacing.map { desk.now + $0 })
    }

    @Test("A read that waits for the next round does not keep the leader awake during a transfer")
    func readsInTransfer() {
        let desk = LeaderRulesTests.leader()
        desk.now += .ms(100)
        desk.step([.tick])
        desk.now += .ms(80)
        desk.step([Places.beats(2, desk), Places.beats(3, desk)])
        desk.step([.read(PendingCall())])
        desk.step([.read(PendingCall())])
        desk.step([.transfer(to: 2, Caller().completion)])
        #expect(desk.rules.deadline(desk.state) == desk.rules.nextHeartbeat)
    }
}
