import TestSupport
import Testing

@testable import Raft

@Suite("A leader counts the copies of its entries")
struct DataCopiesTests {
    typealias LeaderDesk = Desk<LeaderRules>

    /// Node 1 leads, node 2 holds data in another zone, and node 3 is the witness.
    private func leader(zones: Int = 1, isSettled: Bool = true) throws -> LeaderDesk {
        try Places.leader(
            [2: "b", 3: "c"], voters: [1, 2, 3], witnesses: [3], policy: .init(durableZones: zones),
            isSettled: isSettled
        ) { $0.timingBounds = nil }
    }

    private func copies(_ desk: LeaderDesk) -> DataCopies {
        DataCopies(desk.state.membership.current!, desk.rules.progress, desk.state)
    }

    /// Appends a command, which the leader and these peers store.
    private func write(_ desk: LeaderDesk, storedBy peers: [NodeID] = []) {
        desk.applyAll()
        desk.step([.command("a")])
        desk.step([.durable(desk.lastWrite!)])
        let last = desk.state.log.last.index
        for peer in peers { desk.step([Places.acknowledges(peer, desk, through: last)]) }
    }

    // MARK: Witnesses

    @Test("A new leader counts its witness only after the other voter has been silent for an election timeout")
    func newTerm() throws {
        let desk = try leader(isSettled: false)
        desk.step([Places.acknowledges(3, desk, through: 3)])
        Places.stall(.ms(900), desk, beating: [3])
        #expect(desk.commitIndex == 0 && !copies(desk).isSilent(2))
        Places.stall(.ms(100), desk, beating: [3])
        #expect(desk.commitIndex == 3 && copies(desk).isAbsent(2))
    }

    @Test("A voter that is far behind is not absent while it stores something new")
    func slowVoter() throws {
        let desk = try leader()
        for _ in 0..<10 { write(desk) }
        for index in 4...8 as ClosedRange<UInt64> {
            Places.stall(.seconds(9), desk, beating: [2, 3])
            desk.step([Places.acknowledges(2, desk, through: LogIndex(index))])
            #expect(desk.commitIndex == LogIndex(index) && copies(desk).limit == LogIndex(index))
        }
    }

    @Test("A witness stands in for a voter that has returned until a round of its catching up is short")
    func returningVoter() throws {
        let desk = try leader()
        Places.stall(.ms(1100), desk, beating: [3])
        write(desk, storedBy: [3])
        Places.stall(.seconds(2), desk, beating: [2, 3])
        write(desk, storedBy: [3])
        desk.step([Places.acknowledges(2, desk, through: 4)])
        write(desk, storedBy: [3])
        #expect(desk.commitIndex == 6, "the first round has taken two seconds")
        desk.step([Places.acknowledges(2, desk, through: 5)])
        write(desk, storedBy: [3])
        #expect(desk.commitIndex == 6)
    }

    @Test("Each piece of a snapshot that a returning voter stores allows commits of half its size")
    func returningWithSnapshot() throws {
        let desk = try leader()
        Places.stall(.ms(1100), desk, beating: [3])
        write(desk, storedBy: [3])
        desk.step([Places.beats(2, desk)])
        for _ in 0..<3 {
            desk.step([.command(String(repeating: "x", count: 600_000))])
            desk.step([.durable(desk.lastWrite!)])
            desk.step([Places.acknowledges(3, desk, through: desk.state.log.last.index)])
        }
        for (offset, commitIndex) in [(200_000, 6), (400_000, 7)] as [(UInt64, LogIndex)] {
            let reply = SnapshotReply(
                term: 3, stream: LeaderRulesTests.stream(2),
                snapshot: SnapshotID(builder: Incarnation(rawValue: 1), number: 1),
                outcome: .received(through: offset))
            desk.step([.reply(.snapshot(reply), from: 2)])
            #expect(desk.commitIndex == commitIndex)
        }
    }

    @Test("A voter that had nothing to store is not absent when the next write comes")
    func idleVoter() throws {
        let desk = try leader()
        Places.stall(.seconds(11), desk, beating: [2, 3])
        write(desk)
        #expect(!copies(desk).isAbsent(2) && copies(desk).limit == 3)
    }

    @Test("A voter that says that its disk is full is absent after one election timeout")
    func fullVoter() throws {
        let desk = try leader()
        write(desk)
        for (time, isAbsent) in [(900, false), (100, true)] {
            desk.now += .milliseconds(time)
            desk.step([Places.beats(2, desk, saying: { $0.isFull = true }), Places.beats(3, desk), .tick])
            #expect(copies(desk).isAbsent(2) == isAbsent)
        }
    }

    @Test("Among five voters a witness replaces a copy only when fewer than three with data are left")
    func fiveVoters() throws {
        let desk = try Places.leader([2: "a", 3: "b", 4: "b", 5: "c"], voters: [1, 2, 3, 4, 5], witnesses: [5]) {
            $0.timingBounds = nil
        }
        write(desk, storedBy: [2, 5])
        Places.stall(.ms(1100), desk, beating: [2, 3, 5])
        #expect(desk.commitIndex == 3, "node 4 is absent, but node 3 can make the third copy")
        Places.stall(.ms(1100), desk, beating: [2, 5])
        #expect(desk.commitIndex == 4)
        #expect(Places.status(desk).copies == CopyStatus(holders: [1, 2], usualCount: 3, absent: [3, 4]))
    }

    @Test("The status says that writes are on one disk, and that no voter may fail, until the other has caught up")
    func status() throws {
        let desk = try leader()
        func expect(_ copies: CopyStatus, tolerance: Int, at location: SourceLocation = #_sourceLocation) {
            let status = Places.status(desk)
            #expect(status.copies == copies && status.failureTolerance == tolerance, sourceLocation: location)
        }
        expect(CopyStatus(holders: [1, 2], usualCount: 2), tolerance: 1)
        Places.stall(.ms(1100), desk, beating: [3])
        expect(CopyStatus(holders: [1, 2], usualCount: 2, absent: [2]), tolerance: 0)
        write(desk, storedBy: [3])
        expect(CopyStatus(holders: [1], usualCount: 2, absent: [2]), tolerance: 0)
        desk.step([Places.beats(2, desk)])
        expect(CopyStatus(holders: [1], usualCount: 2, catchingUp: [2]), tolerance: 0)
        #expect(Places.status(desk).copies?.isReduced == true)
        desk.step([Places.acknowledges(2, desk, through: 4)])
        expect(CopyStatus(holders: [1, 2], usualCount: 2), tolerance: 1)
        #expect(Places.status(desk).copies?.isReduced == false)
    }

    @Test("A write on one disk shows in the status at once, and the log says when that begins and ends")
    func promptStatus() throws {
        let desk = try leader()
        Places.stall(.ms(1100), desk, beating: [3])
        var status = Places.status(desk)
        write(desk, storedBy: [3])
        desk.rules.report(into: &status, withPeers: false, desk.state)
        #expect(status.copies?.holders == [1])
        func log(_ messages: [Message]) -> String {
            desk.now += .ms(200)
            desk.step(messages + [Places.beats(3, desk), .tick])
            return "\(desk.effects)"
        }
        #expect(log([]).contains("on 1 of 2 disks"))
        #expect(!log([]).contains("disks"))
        #expect(log([Places.acknowledges(2, desk, through: 4)]).contains("on 2 disks again"))
    }

    @Test("A new leader does not assume that the others hold what its predecessor may have acknowledged")
    func statusOfNewLeader() throws {
        #expect(Places.status(try leader(isSettled: false)).copies?.holders == [1])
        #expect(Places.status(try Places.leader()).copies == nil, "no witness votes there")
    }

    // MARK: Zones

    @Test("A witness is no zone, and learns no entry that lacks one")
    func witnessAndZones() throws {
        let desk = try leader(zones: 2)
        Places.stall(.ms(1100), desk, beating: [3])
        write(desk)
        #expect(copies(desk).onVoters == 4 && copies(desk).limit == 3)
        desk.step([Places.acknowledges(3, desk, through: 4)])
        #expect(desk.commitIndex == 3)
    }

    @Test("A learner counts for its zone only if the configuration records it", arguments: [nil, "a", "c"])
    func recordedZones(zone: String?) throws {
        let desk = try Places.leader([2: "a", 3: "b"], voters: [1, 2, 3], policy: .init(durableZones: 2))
        _ = Places.ask(.add(4, address: "node-4", promotedWhenReady: false, zone: zone), desk)
        desk.step([.streamStarted(4, StreamID(14))])
        desk.step([Places.beats(4, desk, zone: "c")])
        write(desk, storedBy: [2, 4])
        #expect(desk.commitIndex == (zone == "c" ? 5 : 3))
    }
}
