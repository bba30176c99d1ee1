import Testing

@testable import Raft

@Suite("What a start makes of the end of the last process")
struct ProcessEndTests {
    private let machine: TrappingMachine
    private let query: @Sendable () -> TrapSubject = { .redeem("ann", as: .query) }
    private let small = TrapSubject.redeem("small", as: .effect)
    private let large = TrapSubject.redeem("large", as: .effect)

    init() throws { machine = try TrappingMachine() }

    private var standings: [Trap.Standing?] { machine.traps.atEntries.map(\.place?.standing) }

    @discardableResult
    private func beginEntry(_ index: LogIndex) -> FailedCommand {
        let command = FailedCommand(marks: machine.marks.applying, cluster: machine.traps.cluster)
        _ = command.beginRun()
        command.mark(LogID(term: 1, index: index))
        return command
    }

    @Test("The handler's mark alone names an entry, but a promise needs the disk", arguments: [false, true])
    func markedEntry(isDiskFull: Bool) throws {
        #expect(beginEntry(4).markTrap())
        machine.isDiskFull = isDiskFull
        try machine.restart()
        #expect(standings == (isDiskFull ? [] : [.neverApplied]))
    }

    @Test("Other code is named after its second trap, if no thread could report the first")
    func unnamed() throws {
        for isHeld in [false, true] {
            try machine.traps.run(query) {
                TrapScope.ofCaller?.markTrap()
                try machine.restart()
            }
            #expect(machine.holds(query()) == isHeld)
        }
        #expect(!machine.traps.ledger.writesNames)
    }

    @Test("A member pauses before an entry in which two of its processes have ended, and promises nothing")
    func killedInEntry() throws {
        for index: LogIndex in [4, 5, 5] {
            #expect(standings == [])
            beginEntry(index)
            try machine.restart()
        }
        #expect(standings == [.unfinished] && !machine.traps.hasQuarantines)
        #expect(pause { machine.traps.delays(LogID(term: 1, index: 5)) } == .seconds(2))
    }

    @Test("An entry that the member has applied before is no suspect")
    func killedInReplay() throws {
        machine.logEnd = LogID(term: 1, index: 5)
        machine.traps.noteApplied(through: 5)
        for _ in 1...3 {
            beginEntry(5)
            try machine.restart()
        }
        #expect(standings == [])
    }

    @discardableResult
    private func pause(while waits: () -> Bool) -> Duration {
        for _ in 0..<1000 {
            guard waits() else { break }
            machine.traps.ledger.tick()
        }
        return machine.traps.ledger.uptime.withLock { $0 }
    }

    @Test("A recorded trap clears all other suspects")
    func cleared() throws {
        for _ in 1...3 {
            beginEntry(4)
            _ = try machine.traps.begin(effect: small)
            machine.traps.run(query) { _ = TrapScope.noteTrap() }
            try machine.restart()
        }
        #expect(standings == [] && !machine.holds(small))
    }

    @Test("Kills during an effect delay it ever longer, until it returns")
    func killedInEffect() throws {
        for (seconds, returns) in [(0, false), (0, false), (2, false), (4, false), (8, true), (0, false)] {
            var mark: ReplicaTraps.EffectMark?
            let revision = machine.traps.quarantineRevision
            let waited = pause {
                mark = try? machine.traps.begin(effect: large)
                return mark == nil
            }
            #expect(waited == .seconds(seconds) && !machine.traps.hasQuarantines)
            #expect((machine.traps.quarantineRevision > revision) == (seconds > 0))
            if returns { machine.traps.end(try #require(mark)) }
            try machine.restart()
        }
    }

    private func trapOutsideScopes(during effects: TrapSubject...) throws {
        for effect in effects { _ = try machine.traps.begin(effect: effect) }
        machine.marks.scopes.markUnscopedTrap()
        try machine.restart()
    }

    @Test("The second trap in a callback holds the effect that was running during both, on all members")
    func callback() throws {
        try trapOutsideScopes(during: large)
        #expect(!machine.traps.hasQuarantines)
        try trapOutsideScopes(during: large, small)
        #expect(machine.holds(large) && !machine.holds(small))
        #expect(machine.traps.ledger.held.map(\.state) == [.shared])
    }

    @Test("Traps in other code hold no effect that has returned in between")
    func unrelatedTraps() throws {
        for _ in 1...3 {
            try trapOutsideScopes(during: large)
            machine.traps.end(try machine.traps.begin(effect: large))
        }
        #expect(!machine.traps.hasQuarantines)
    }

    @Test("After traps in a callback, several suspects run alone and at once, so that only the culprit is held")
    func callbackAmongOthers() throws {
        let newer = TrapSubject.redeem("newer", as: .effect)
        for _ in 1...2 { try trapOutsideScopes(during: small, large) }
        #expect(!machine.traps.hasQuarantines)
        let first = try machine.traps.begin(effect: small)
        for _ in 0...Int(.seconds(60) / HangWatch.interval) { machine.traps.ledger.tick() }
        for other in [large, newer] { #expect(throws: RaftError.self) { try machine.traps.begin(effect: other) } }
        machine.traps.end(first)
        try trapOutsideScopes(during: newer, large)
        #expect([small, large, newer].map(machine.holds) == [false, true, false])
    }

    @Test("A suspect that never returns only delays the others")
    func stuckSuspect() throws {
        for _ in 1...2 {
            for effect in [small, large] { _ = try machine.traps.begin(effect: effect) }
            try machine.restart()
        }
        for _ in 1...4 { machine.traps.ledger.tick() }
        _ = try machine.traps.begin(effect: small)
        #expect(throws: RaftError.self) { try machine.traps.begin(effect: large) }
        let revision = machine.traps.quarantineRevision
        for _ in 0...Int(.seconds(10) / HangWatch.interval) { machine.traps.ledger.tick() }
        #expect(machine.traps.quarantineRevision > revision)
        _ = try machine.traps.begin(effect: large)
    }

    @Test("Several suspects run one at a time, so that only the culprit waits longer")
    func severalSuspects() throws {
        for _ in 1...2 {
            for effect in [small, large] { _ = try machine.traps.begin(effect: effect) }
            try machine.restart()
        }
        for _ in 1...4 { machine.traps.ledger.tick() }
        let revision = machine.traps.quarantineRevision
        let first = try machine.traps.begin(effect: small)
        #expect(throws: RaftError.self) { try machine.traps.begin(effect: large) }
        machine.traps.end(first)
        #expect(machine.traps.quarantineRevision > revision)
        _ = try machine.traps.begin(effect: large)
        try machine.restart()
        #expect(throws: RaftError.self) { try machine.traps.begin(effect: large) }
        _ = try machine.traps.begin(effect: small)
    }
}
