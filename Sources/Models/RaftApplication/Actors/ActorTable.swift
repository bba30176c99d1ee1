internal import Raft
internal import Synchronization

/// The actors of one kind in one group.
///
/// Only its methods are generic. A generic table would not be specialized for a program's types, so its dictionary would
/// look up types at run time for each message.
@usableFromInline
struct ActorTable: Sendable {
    /// Keeps the state out of the dictionary, where each empty slot and each copy for a snapshot would have its size.
    class AnyCell: @unchecked Sendable {
        // @unchecked: the state is changed only through the sole reference.
        /// The entry that has created the actor. It tells its timers from those of a removed one with the same id.
        final let birth: UInt64
        /// How often the state has changed since a snapshot saved it and read it back, up to ``busyCount``.
        final let changeCount: Atomic<UInt8>

        /// The calls for which the state was copied, modulo 256: see ``run(_:during:)``.
        final var copyCount: UInt8 = 0

        /// An actor with this many changes stays decoded after a snapshot.
        static var busyCount: UInt8 { 2 }

        init(birth: UInt64, changeCount: UInt8) {
            self.birth = birth
            self.changeCount = Atomic(changeCount)
        }

        /// Only ``Cell`` overrides it.
        fileprivate var stateType: Any.Type { Never.self }

        /// Checks what `as!` checks, without looking up the type of the cell.
        @inline(__always)
        fileprivate final func holding<Target: ReplicatedActor>(_: Target.Type) -> Cell<Target> {
            precondition(stateType == Target.self)
            return unsafeDowncast(self, to: Cell<Target>.self)
        }
    }

    final class Cell<Target: ReplicatedActor>: AnyCell, @unchecked Sendable {
        // @unchecked: as its superclass.
        var state: Target
        /// A second state of a large actor, equal to the first between calls: see ``run(_:during:)``.
        var twin: Cell<Target>?

        fileprivate override var stateType: Any.Type { Target.self }

        init(_ state: Target, birth: UInt64, changeCount: UInt8 = 0) {
            self.state = state
            super.init(birth: birth, changeCount: changeCount)
        }
    }

    let target: any ReplicatedActor.Type
    let hasTimers: Bool
    let observer: (any ActorObserver)?
    /// Invariant: each cell is a ``Cell`` of ``target``. The catalog gives each table only the messages of its kind.
    private(set) var store = ActorStore()
    private var migratedVersion: UInt32 = 0
    /// Why a migration has failed. It cannot throw, so each later use of a state does.
    private var fault: String?
    private let recentChanges: RecentChanges

    init(
        of target: any ReplicatedActor.Type, recentChanges: RecentChanges = RecentChanges(),
        observer: (any ActorObserver)? = nil
    ) {
        self.target = target
        hasTimers = target.hasTimerType
        self.recentChanges = recentChanges
        self.observer = observer
    }

    // MARK: Reading

    var count: Int { store.contents.withLock { $0.count } }

    /// - Throws: If the actor's saved state cannot be decoded.
    func state<Target: ReplicatedActor>(of id: ActorID) throws -> Target? {
        try cell(of: id, as: Target.self, keeps: true).map(Self.state)
    }

    static func state<Target: ReplicatedActor>(in cell: AnyCell) -> Target { cell.holding(Target.self).state }

    func birth(of id: ActorID) -> UInt64? {
        let (cell, saved) = places(of: id)
        return cell?.birth ?? saved?.find(id).map { $0.page.birth(at: $0.row) }
    }

    /// Up to `limit` ids in ascending order, beginning with the first that is greater than `after`.
    ///
    /// Beyond these ids, it looks only at those of the actors that are values.
    func ids(after: ActorID?, limit: Int) -> [ActorID] {
        guard limit > 0 else { return [] }
        let contents = store.contents.withLock { $0 }
        let saved = contents.saved
        var ids: [ActorID] = []
        let start = after.map { saved.search($0).position } ?? SavedActors.Position()
        for (page, rows) in saved.runs(from: start, upTo: saved.end) {
            ids += rows.lazy.map(page.id).filter { $0 != after && !contents.replaces($0) }
            if ids.count >= limit { break }
        }
        var last = ids.count >= limit ? ids[limit - 1] : nil
        for id in contents.cells.keys where after.map({ $0 < id }) ?? true && last.map({ id < $0 }) ?? true {
            ids.append(id)
            guard ids.count / 2 > limit else { continue }
            ids = Array(ids.sorted().prefix(limit))
            last = ids.last
        }
        return Array(ids.sorted().prefix(limit))
    }

    /// Calls `body` for each actor, in no particular order.
    func forEachActor<Target: ReplicatedActor>(_ body: (ActorID, _ birth: UInt64, Target) -> Void) throws {
        let contents = try usableContents()
        try naming { current in
            for page in contents.saved.pages {
                for row in 0..<page.count {
                    let id = page.id(at: row)
                    guard !contents.replaces(id) else { continue }
                    current.withLock { $0 = id }
                    body(id, page.birth(at: row), try contents.saved.state(in: page, at: row))
                }
            }
            for (id, cell) in contents.cells {
                current.withLock { $0 = id }
                body(id, cell.birth, Self.state(in: cell))
            }
        }
    }

    func usableContents() throws -> ActorStore.Contents {
        try checkFault()
        return store.contents.withLock { $0 }
    }

    @inline(__always)
    private func checkFault() throws { if let fault { throw RaftError(.corrupt, fault) } }

    /// The actor's cell, or else the saved actors that may have it.
    private func places(of id: ActorID) -> (AnyCell?, SavedActors?) {
        store.contents.withLock { contents in
            if let cell = contents.cells[id] { return (cell, nil) }
            return (nil, contents.removed.contains(id) ? nil : contents.saved)
        }
    }

    private func cell<Target: ReplicatedActor>(of id: ActorID, as type: Target.Type, keeps: Bool) throws -> AnyCell? {
        try checkFault()
        let (cell, saved) = places(of: id)
        return try cell ?? saved?.cell(of: id, as: type, keeps: keeps)
    }

    /// Names the actor that `body` notes as the current one, if its code traps.
    func naming<Value>(_ body: (_ current: Locked<ActorID?>) throws -> Value) rethrows -> Value {
        let current = Locked<ActorID?>(nil)
        let name: @Sendable () -> String = { [target] in
            current.withLock { $0 }.map { target.name(of: $0) } ?? "an actor of kind \(target.kind)"
        }
        return try TrapScope.naming(name) { try body(current) }
    }

    // MARK: Changes

    /// The actor's cell, which no copy of the table shares. Change it at once, and do not keep it.
    ///
    /// - Parameter birth: For an actor that does not exist yet, and is created.
    /// - Throws: If the actor's saved state cannot be decoded.
    @inline(__always)
    mutating func cellToChange<Target: ReplicatedActor>(of id: ActorID, birth: UInt64) throws -> Cell<Target> {
        try checkFault()
        recentChanges.note(Topic(kind: Target.kind, id: id.text))
        let cell = try unsharedCell(of: id) ?? addCell(Target.self, id, birth: birth)
        let count = cell.changeCount.load(ordering: .relaxed)
        cell.changeCount.store(min(count + 1, AnyCell.busyCount), ordering: .relaxed)
        return cell.holding(Target.self)
    }

    mutating func remove(_ id: ActorID) {
        recentChanges.note(Topic(kind: target.kind, id: id.text))
        change { $0.remove(id) }
    }

    mutating func migrate(to version: UInt32) {
        func migrate<Target: ReplicatedActor>(_: Target.Type) throws {
            let (due, old) = (Target.migrations, migratedVersion)
            guard due.contains(where: { old < $0.version && $0.version <= version }) else { return }
            var contents = ActorStore.Contents()
            contents.cells.reserveCapacity(count)
            try forEachActor { (id, birth, state: Target) in
                var state = state
                due.run(on: &state, after: old, through: version)
                contents.set(Cell(state, birth: birth, changeCount: 1), of: id, isNew: true)
            }
            store = ActorStore(contents)
        }
        do { try migrate(target) } catch {
            fault = fault ?? "the migration to version \(version) has failed: \(CodedValue.reason(error))"
        }
        migratedVersion = version
    }

    @inline(__always)
    mutating func change<Value>(_ body: (inout ActorStore.Contents) -> Value) -> Value {
        if !isKnownUniquelyReferenced(&store) { store = ActorStore(copying: store) }
        return store.contents.withLock(body)
    }

    /// Nil if the actor is no value, or a snapshot shares its cell.
    private mutating func unsharedCell(of id: ActorID) -> AnyCell? {
        func unshared(_ slot: inout AnyCell?) -> AnyCell? { isKnownUniquelyReferenced(&slot) ? slot : nil }
        return change { unshared(&$0.cells[id]) }
    }

    @inline(never)
    private mutating func addCell<Target: ReplicatedActor>(_ type: Target.Type, _ id: ActorID, birth: UInt64) throws
        -> AnyCell
    {
        let old = try cell(of: id, as: type, keeps: false)
        let cell = Cell(
            old.map(Self.state) ?? Target(migratedTo: migratedVersion), birth: old?.birth ?? birth,
            changeCount: old?.changeCount.load(ordering: .relaxed) ?? 0)
        change { $0.set(cell, of: id, isNew: old == nil) }
        return cell
    }
}

extension ReplicatedActor {
    fileprivate static var hasTimerType: Bool { Timer.self != Never.self }

    static func name(of id: ActorID) -> String { "\(kind) \(id.text.debugDescription)" }
}
