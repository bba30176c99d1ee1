import Raft
import Testing

@testable import RaftApplication

/// It does not implement `undelivered`.
private struct Clerk: ReplicatedActor {
    static let kind = "clerk"
    static let messages: [any ActorMessage<Self>.Type] = [Ask.self, Leave.self, Heard.self]
    var heard: [Int] = []

    struct Ask: ActorMessage {
        static let name = "ask"
        func apply(to clerk: inout Clerk, in context: inout Clerk.Context) {
            context.send(Pigeon.Word("hello"), to: "b", reply: Heard.self)
        }
    }

    struct Leave: ActorMessage {
        static let name = "leave"
        var isFinal = true
        func apply(to clerk: inout Clerk, in context: inout Clerk.Context) { if isFinal { context.remove() } }
    }

    struct Heard: ActorReply {
        static let name = "heard"
        var number: Int
        init(_ request: Pigeon.Word, reply: Int) { number = reply }
        func apply(to clerk: inout Clerk) { clerk.heard.append(number) }
    }
}

private enum Office: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Pigeon.self, Clerk.self]
    static let groupCount = 2
    static func allows(_ call: ActorCall) -> Bool { true }
}

/// One replica that holds all actors, with the rules of its leader.
private final class Leader {
    typealias Group = ActorGroup<Office>

    var machine = HostedApplication(Group())
    /// The actors whose messages are held.
    var heldSenders: Set<String> = [] { didSet { quarantineRevision += 1 } }
    var skippedEntries: Set<LogID> = []
    /// Stands for the admission and for entries that are passed over.
    var change: (inout Delivery) -> Void = { _ in }
    private var quarantineRevision = 0
    private var index: UInt64 = 0
    private var now = Instant.zero
    private var sending = SenderRules(maximumCommandBytes: 1 << 20)
    private var redelivery = RedeliveryRules()

    init() { machine.context.clusterVersion = .five }

    var store: MessageStore { machine.context.messageStore }
    var states: [ParkedMessage.State] { store.parked.all.map(\.state) }
    func diary(of id: String) -> [String] { machine.application[Pigeon.self, id]?.diary ?? [] }

    func send(_ message: some ActorMessage, to id: String) throws {
        index += 1
        let command = HostedCommand<Group.Command>(
            .command(try Group.Command(message, to: id), LeaderTime(nanoseconds: 1), caller: nil), requiredVersion: 0)
        _ = try machine.apply(command, at: LogID(term: 1, index: LogIndex(index)))
    }

    @discardableResult
    func apply(_ entry: DeliveryEntry) throws -> Acknowledgement? {
        index += 1
        let command = try HostedCommand<Group.Command>(decoding: entry.command[...])
        let output = try machine.apply(command, at: LogID(term: 1, index: LogIndex(index)))
        guard case .acknowledgement(let acknowledgement) = output.content else { return nil }
        return acknowledgement
    }

    func order(_ action: ParkingOrder.Action, _ selection: ParkingOrder.Selection) throws {
        try apply(.order(ParkingOrder(action: action, selection: selection)))
        try settle()
    }

    func restart() throws {
        machine.context.messageStore = try MessageStore(store.progress, messages: store.encodedMessages[...])
        redelivery = RedeliveryRules()
    }

    func settle() throws {
        for _ in 0..<8 {
            now += .seconds(1)
            for record in store.unlogged.records(limit: 1 << 20) { try apply(.record(record)) }
            try sendOutboxes()
            try redeliver()
        }
        #expect(store.waitingCount == 0)
    }

    private func sendOutboxes() throws {
        let step = sending.step(store, applied: LogIndex(index), now: now)
        for batch in step.batches {
            let last = try batch.deliveries.compactMap(deliver).last
            sending.ended(batch.route, .success(try #require(last)), now: now)
        }
        for entry in step.confirmations {
            try apply(entry)
            sending.confirmed()
        }
    }

    private func redeliver() throws {
        redelivery.woke()
        let conditions = RedeliveryRules.Conditions(
            quarantineRevision: quarantineRevision, skippedEntries: skippedEntries
        ) {
            [heldSenders] in heldSenders.contains($0.message?.sender.id ?? "")
        }
        let step = redelivery.step(store.parked, conditions)
        for order in step.orders {
            try apply(.order(order))
            redelivery.ended(continuing: nil)
        }
        for batch in step.batches {
            // A proposal with an unknown outcome is repeated.
            for delivery in batch.deliveries + batch.deliveries { _ = try deliver(delivery) }
            redelivery.ended(continuing: batch.pair)
        }
    }

    private func deliver(_ delivery: Delivery) throws -> Acknowledgement? {
        var delivery = delivery
        change(&delivery)
        return try apply(.delivery(delivery))
    }

    /// The next delivery is passed over, and the messages of `sender` are then held.
    func trapOnce(holding sender: String) {
        change = { [unowned self] delivery in
            guard heldSenders.isEmpty else { return }
            delivery = delivery.skipped
            heldSenders = [sender]
        }
    }

    func endHolds() throws {
        change = { _ in }
        heldSenders = []
        try settle()
    }
}

@Suite("Parked messages")
struct ParkedMessagesTests {
    private typealias Fly = Pigeon.Fly

    /// Returns a leader at which the first of two messages from `a` to `b` has trapped.
    private func leaderAfterTrap() throws -> Leader {
        let leader = Leader()
        leader.trapOnce(holding: "a")
        try leader.send(Fly.ask("first", to: "b"), to: "a")
        try leader.send(Fly.tell(["second"], to: "b"), to: "a")
        try leader.settle()
        #expect(leader.states == [.leftOut, .queued])
        return leader
    }

    private func refuseMessages(at leader: Leader) {
        leader.change = { if !AddressedMessage.isReturned(Array($0.message)) { $0.refusal = "not listed" } }
    }

    @Test("A held message delays only its pair, outlasts a restart and another trap, and arrives when the hold ends")
    func hold() throws {
        let leader = try leaderAfterTrap()
        try leader.send(Fly.tell(["other"], to: "b"), to: "c")
        try leader.settle()
        try leader.restart()
        leader.heldSenders = []
        try leader.settle()
        #expect(leader.states == [.leftOut, .queued] && leader.store.parked.round == 1)
        try leader.endHolds()
        #expect(leader.diary(of: "b") == ["other from c", "first from a", "second from a"])
        #expect(leader.diary(of: "a") == ["first is number 2 at b"])
        #expect(leader.store.count == 0 && leader.store.byteCount == 0)
    }

    @Test(
        "A message whose entry was skipped waits for an operator, also under another leader", arguments: [true, false])
    func skipped(drops: Bool) throws {
        let leader = try leaderAfterTrap()
        let id = leader.store.parked.all[0].id
        leader.skippedEntries = [id.entry]
        try leader.endHolds()
        leader.skippedEntries = []
        try leader.restart()
        try leader.order(.drop, .replies)
        try leader.order(.drop, .undelivered)
        #expect(leader.states == [.suspended, .queued])
        try leader.order(drops ? .drop : .retry, .one(id))
        #expect(leader.diary(of: "b") == (drops ? [] : ["first from a"]) + ["second from a"])
    }

    @Test("An undelivered message waits unless the program handles it, and a retry also brings its reply")
    func undelivered() throws {
        let leader = Leader()
        refuseMessages(at: leader)
        try leader.send(Clerk.Ask(), to: "a")
        try leader.send(Fly.tell(["handled"], to: "b"), to: "c")
        try leader.settle()
        try leader.endHolds()
        try leader.restart()
        #expect(leader.states == [.undelivered] && leader.diary(of: "c") == ["handled is back: not listed"])
        try leader.order(.retry, .undelivered)
        #expect(leader.machine.application[Clerk.self, "a"]?.heard == [1] && leader.states == [])
    }

    @Test("A failure does not reach the successor of a removed actor, and can be retried")
    func successor() throws {
        let leader = Leader()
        refuseMessages(at: leader)
        try leader.send(Clerk.Ask(), to: "a")
        try leader.send(Clerk.Leave(), to: "a")
        try leader.send(Clerk.Leave(isFinal: false), to: "a")
        try leader.settle()
        #expect(leader.store.parked.all.map { $0.reason.contains("was removed") } == [true])
        try leader.endHolds()
        try leader.order(.retry, .all)
        #expect(leader.diary(of: "b") == ["hello from a"] && leader.states == [])
    }

    @Test("All replies to a removed actor arrive, although the first one creates it again")
    func lateReplies() throws {
        let leader = Leader()
        for _ in 0..<3 { try leader.send(Clerk.Ask(), to: "a") }
        try leader.send(Clerk.Leave(), to: "a")
        try leader.settle()
        #expect(leader.machine.application[Clerk.self, "a"]?.heard == [1, 2, 3] && leader.states == [])
    }

    /// Applies the upkeep that a leader would propose.
    private func lead(_ replica: inout LoneReplica<ActorGroup<Office>>, _ rules: inout SchedulerRules) throws {
        let holds = try #require(replica.machine.context.timerQuarantine(adding: nil))
        let step = rules.step(
            replica.machine.context, time: replica.time, now: .zero, slotCount: 1, timerQuarantine: holds)
        let done = try #require(step.upkeep)
        var bytes: [UInt8] = []
        AgendaRepair.guardedUpkeep(done: done, holds: holds, resumes: step.resumesTimers).encode(into: &bytes)
        _ = try replica.apply(content: .repair(replica.time, AgendaRepair(decoding: bytes[...])))
        rules.proposed(done, isApplied: true, now: .zero)
    }

    @Test("The timers of an actor with a full list wait until there is room, and those of others fire")
    func timersOfFullActor() throws {
        var replica = LoneReplica(ActorGroup<Office>())
        var rules = SchedulerRules(maximumReportCount: 10)
        for id in ["full", "other"] { try replica.apply(.init(Fly.setAlarm(to: "b"), to: id)) }
        let actor = ActorAddress(kind: Pigeon.kind, id: "full")
        let large = AddressedMessage(
            purpose: .returned, sender: actor, receiver: actor, name: "m",
            body: ArraySlice(repeating: 0, count: ParkingUsage.actorLimit.bytes))
        replica.machine.context.messageStore.parked.add(ParkedMessage(large, id: MessagePosition(), .undelivered))
        replica.time = replica.time + .seconds(1)
        try lead(&replica, &rules)
        #expect(replica.machine.context.messageStore.waitingCount == 1)

        _ = try replica.apply(content: .messages(replica.time, .order(ParkingOrder(action: .drop, selection: .all))))
        try lead(&replica, &rules)
        #expect(replica.machine.context.messageStore.waitingCount == 2)
    }

    @Test("One actor with too many parked messages takes no new work, and only several make their group refuse all")
    func limits() {
        let actors = (0..<5).map { ActorAddress(kind: "k", id: "\($0)") }
        var parked = ParkedMessages()
        func fill(_ actor: ActorAddress, mebibytes: Int) {
            let message = AddressedMessage(
                purpose: .message, sender: actor, receiver: actor, name: "m",
                body: ArraySlice(repeating: 0, count: 1 << 20))
            let own = ParkedMessage(message, id: MessagePosition(), .undelivered)
            for _ in 0..<mebibytes { parked.add(own) }
        }
        func refusingCount() -> Int { actors.count { parked.usage.excess.refusal(ofWorkFor: $0) != nil } }
        fill(actors[0], mebibytes: 100)
        #expect(refusingCount() == 1)
        for actor in actors[1...3] { fill(actor, mebibytes: 16) }
        #expect(refusingCount() == 5 && parked.count == 148)
        _ = parked.carryOut(ParkingOrder(action: .drop, selection: .all))
        #expect(refusingCount() == 0)
    }
}
