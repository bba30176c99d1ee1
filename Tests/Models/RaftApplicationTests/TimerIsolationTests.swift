import Testing

@testable import Raft
@testable import RaftApplication

/// Its timer says how often it rolls.
private struct Player: ReplicatedActor {
    enum Effect: Codable {
        case announce(UInt64)
        case pass
    }

    static let kind = "player"
    static let messages: [any ActorMessage<Self>.Type] = [Plan.self]
    var rolls: [UInt64] = []

    mutating func fire(_ count: Int, in context: inout Context) {
        if count == 0 { context.request(.pass) }
        for _ in 0..<count {
            let roll = context.random.next()
            rolls.append(roll)
            context.request(.announce(roll))
        }
    }

    struct Plan: ActorMessage {
        static let name = "plan"
        var timers: [Int]

        func apply(to player: inout Player, in context: inout Player.Context) {
            for timer in timers { context.setTimer(timer, at: context.dueTime(of: timer) ?? context.now) }
        }
    }
}

private enum Game: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Player.self]
    static func allows(_ call: ActorCall) -> Bool { true }
}

extension LoneReplica where Machine == ActorGroup<Game> {
    fileprivate func rolls(of id: String) -> [UInt64] { machine.application[Player.self, id]?.rolls ?? [] }

    fileprivate func effectIDs(of id: String) -> [EffectID] {
        machine.unfinishedEffects.filter { $0.effect.id == id }.map(\.id)
    }
}

@Suite("Actors whose timers fire in one entry")
struct TimerIsolationTests {
    private typealias Replica = LoneReplica<ActorGroup<Game>>

    private func replica(faulty timers: [Int], version: ClusterVersion) throws -> Replica {
        var replica = Replica(ActorGroup(), version: version)
        try replica.apply(.init(Player.Plan(timers: timers), to: "faulty"))
        for id in ["a", "b"] { try replica.apply(.init(Player.Plan(timers: [1, 2]), to: id)) }
        try replica.upkeep()
        return replica
    }

    @Test("A faulty one changes neither the random numbers nor the effects of others", arguments: [[], [0], [3, 4]])
    func neighbours(timers: [Int]) throws {
        // The leader's report has notes only at a version that does not log effects.
        let leader = try replica(faulty: [1], version: .six)
        var follower = try replica(faulty: timers, version: .six)
        let context = leader.machine.context
        let report = context.effects.report(
            leader.effectIDs(of: "faulty"), through: context.entry.index, of: ActorGroup<Game>.self)
        _ = try follower.apply(content: .upkeep(follower.time, done: report))
        for id in ["a", "b"] {
            #expect(follower.rolls(of: id) == leader.rolls(of: id))
            #expect(follower.effectIDs(of: id) == leader.effectIDs(of: id))
        }
        #expect(Set(leader.rolls(of: "a") + leader.rolls(of: "b")).count == 6)
        #expect(Set(leader.effectIDs(of: "a") + leader.effectIDs(of: "b")).count == 6)
    }

    @Test("Before cluster version 5, they share the entry's random numbers and its count of effects")
    func oldEntries() throws {
        let old = try replica(faulty: [1], version: .four)
        var context = old.machine.context
        context.begin(context.entry, at: old.time, for: nil)
        let shared = (0..<4).map { _ in context.random.next() }
        #expect(old.rolls(of: "faulty") + old.rolls(of: "a") == shared)
        #expect(old.effectIDs(of: "a").map(\.number) == [1, 2, 3])
    }

    @Test("Effects whose numbers collide still get different ids")
    func collision() {
        var effects = PendingEffects<UInt32>()
        effects.append(50, EffectID(index: 1, number: 0))
        for (number, wanted) in zip(UInt32(0)..., [20, 7, 8, 7] as [UInt32]) {
            effects.append(wanted, EffectID(index: 2, number: number))
        }
        effects.renumber(ofLastEntry: 2) { $0 }
        #expect(effects.records.map(\.number) == [0, 7, 8, 9, 20])
        #expect(effects.records.map(\.effect) == [50, 7, 7, 8, 20])
    }

    @Test("One that sets a held timer for its due time does not lose it")
    func heldTimer() throws {
        var replica = Replica(ActorGroup())
        try replica.apply(.init(Player.Plan(timers: [1]), to: "a"))
        let holds = TimerQuarantine(names: ["player/timer"])
        _ = try replica.apply(content: .repair(replica.time, .guardedUpkeep(done: [], holds: holds, resumes: false)))
        #expect(replica.machine.context.timers.heldCount == 1)
        try replica.apply(.init(Player.Plan(timers: [1]), to: "a"))
        #expect(replica.machine.context.timers.nextDue == replica.time)
    }
}
