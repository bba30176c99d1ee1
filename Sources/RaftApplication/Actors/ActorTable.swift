internal import Raft
internal import RaftCodable

/// The actors of one kind in one group, without their type.
protocol AnyActorTable<Service>: Encodable, Sendable {
    associatedtype Service: ActorService

    var count: Int { get }
    func state(of id: ActorID) -> (any ReplicatedActor)?
    mutating func apply(
        _ message: any ActorMessage, to id: ActorID, in context: inout ApplicationContext<ActorGroup<Service>>
    ) throws -> any ReplicatedOutput
    mutating func fire(_ timer: ActorGroup<Service>.Timer, in context: inout ApplicationContext<ActorGroup<Service>>)
    mutating func gaveUp(
        on effect: ActorGroup<Service>.Effect, id: EffectID, reason: String,
        in context: inout ApplicationContext<ActorGroup<Service>>)
    mutating func migrate(to version: UInt32)
    func writePages(to sink: ([UInt8]) throws -> Void) throws
    mutating func add(page: [UInt8]) throws
}

struct ActorTable<Service: ActorService, Target: ReplicatedActor>: AnyActorTable {
    typealias Group = ActorGroup<Service>

    /// Keeps the state out of the dictionary, where each empty slot and each copy for a snapshot would have its size.
    private final class Cell: @unchecked Sendable {
        // @unchecked: changed only through its sole reference.
        var state: Target
        /// The entry that has created the actor. It tells its timers from those of a removed one with the same id.
        let birth: UInt64

        init(_ state: Target, birth: UInt64) { (self.state, self.birth) = (state, birth) }
    }

    private typealias Handler =
        @Sendable (any ActorMessage, inout Target, inout ActorContext<Target>) -> (any ReplicatedOutput)?

    private var cells: [ActorID: Cell] = [:]
    /// By the type of the message, which saves a search for its conformance each time.
    private var handlers: [ObjectIdentifier: Handler] = [:]
    private var migratedVersion: UInt32 = 0

    init() { for type in Target.messages { add(type) } }

    private mutating func add<Message: ActorMessage<Target>>(_ type: Message.Type) {
        handlers[ObjectIdentifier(type)] = { message, state, context in
            guard let message = message as? Message else { return nil }
            return CodedOutput(unchecked: message.apply(to: &state, in: &context))
        }
    }

    var count: Int { cells.count }

    func state(of id: ActorID) -> (any ReplicatedActor)? { cells[id]?.state }

    // MARK: Changes

    mutating func apply(
        _ message: any ActorMessage, to id: ActorID, in context: inout ApplicationContext<Group>
    ) throws -> any ReplicatedOutput {
        guard let handler = handlers[ObjectIdentifier(type(of: message))],
            let reply = change(id, in: &context, { handler(message, &$0, &$1) })
        else { throw RaftError(.invariantViolated, "\(type(of: message)) is no message of \(Target.self)") }
        return reply
    }

    mutating func fire(_ timer: Group.Timer, in context: inout ApplicationContext<Group>) {
        guard cells[timer.id]?.birth == timer.birth, let own = timer.value as? Target.Timer else { return }
        change(timer.id, in: &context) { $0.fire(own, in: &$1) }
    }

    mutating func gaveUp(
        on effect: Group.Effect, id: EffectID, reason: String, in context: inout ApplicationContext<Group>
    ) {
        let actor = ActorID(effect.id)
        guard let birth = cells[actor]?.birth, birth <= id.index.rawValue, let own = effect.value(of: Target.self)
        else { return }
        change(actor, in: &context) { $0.gaveUp(on: own, reason: reason, in: &$1) }
    }

    mutating func migrate(to version: UInt32) {
        let due = Target.migrations.filter { migratedVersion < $0.version && $0.version <= version }
        if !due.isEmpty {
            cells = cells.mapValues { cell in
                var state = cell.state
                due.run(on: &state, after: migratedVersion, through: version)
                return Cell(state, birth: cell.birth)
            }
        }
        migratedVersion = version
    }

    private mutating func change<Reply>(
        _ id: ActorID, in outer: inout ApplicationContext<Group>,
        _ body: (inout Target, inout ActorContext<Target>) -> Reply
    ) -> Reply {
        let cell = Self.own(&cells[id], birth: outer.entry.index.rawValue, version: migratedVersion)
        func key(_ timer: Target.Timer) -> Group.Timer {
            Group.Timer(kind: Target.kind, id: id, birth: cell.birth, value: timer)
        }
        var context = ActorContext<Target>()
        (context.id, context.entry, context.now, context.version) = (id.text, outer.entry, outer.now, outer.version)
        (context.caller, context.random, context.pendingEffectCount) = (outer.caller, outer.random, outer.effects.count)
        if outer.timers.count > 0 {
            context.earlierDueTime = { [timers = outer.timers] in timers.dueTime(of: key($0)) }
        }
        let reply = body(&cell.state, &context)
        // With a second reference, the next change would copy all timers.
        context.earlierDueTime = nil
        outer.random = context.random
        for (timer, due) in context.timers {
            if let due, !context.isRemoved {
                outer.setTimer(key(timer), at: due)
            } else {
                outer.cancelTimer(key(timer))
            }
        }
        for effect in context.effects { outer.request(Group.Effect(kind: Target.kind, id: id.text, value: effect)) }
        if context.isRemoved { remove(id) }
        return reply
    }

    /// Returns the cell of a slot, after making it one that no snapshot shares.
    private static func own(_ slot: inout Cell?, birth: UInt64, version: UInt32) -> Cell {
        if isKnownUniquelyReferenced(&slot), let slot { return slot }
        let cell = Cell(slot?.state ?? Target(migratedTo: version), birth: slot?.birth ?? birth)
        slot = cell
        return cell
    }

    private mutating func remove(_ id: ActorID) {
        cells[id] = nil
        // A dictionary never shrinks by itself.
        if cells.capacity > 4 * cells.count + 64 { cells = Dictionary(uniqueKeysWithValues: cells.map { ($0, $1) }) }
    }

    // MARK: Coding

    /// A part of a snapshot. Coding takes many times the memory of its value, so it is done in pages.
    private struct Page: Codable {
        static var capacity: Int { 256 }

        var ids: [String]
        var births: [UInt64]
        var states: [Target]
    }

    func writePages(to sink: ([UInt8]) throws -> Void) throws {
        let all = cells.sorted { $0.key < $1.key }
        for start in stride(from: 0, to: all.count, by: Page.capacity) {
            let part = all[start...].prefix(Page.capacity)
            let page = Page(
                ids: part.map { $0.key.text }, births: part.map { $0.value.birth }, states: part.map { $0.value.state })
            let bytes: [UInt8]
            do { bytes = try CodedValue.state(page) } catch {
                let fault = part.lazy.compactMap { Self.fault(of: $0.value.state, $0.key) }.first
                throw RaftError(
                    .snapshotFailed,
                    fault ?? "\(Target.kind) cannot be saved and read back: \(CodedValue.reason(error))")
            }
            try sink(bytes)
        }
    }

    private static func fault(of state: Target, _ id: ActorID) -> String? {
        guard let error = Result(catching: { try CodedValue.state(state) }).failure else { return nil }
        return "\(Target.kind) \(id.text.debugDescription) cannot be saved and read back: \(CodedValue.reason(error))"
    }

    mutating func add(page bytes: [UInt8]) throws {
        let page: Page
        do { page = try CodedValue.state(Page.self, from: bytes) } catch {
            throw RaftError(
                .corrupt, "the saved actors of kind \(Target.kind) are no \(Target.self): \(CodedValue.reason(error))")
        }
        guard page.births.count == page.ids.count, page.states.count == page.ids.count else {
            throw RaftError(.corrupt, "a snapshot of \(Target.kind) has different numbers of ids, births and states")
        }
        for (at, id) in page.ids.enumerated() { cells[ActorID(id)] = Cell(page.states[at], birth: page.births[at]) }
    }

    /// For digests and fingerprints, which know how to hash a dictionary.
    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(cells.mapValues { $0.state })
    }
}
