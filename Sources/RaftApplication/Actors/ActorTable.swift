internal import Raft
internal import RaftCodable
internal import Synchronization

/// The actors of one kind in one group.
///
/// Only its methods are generic. A generic table would not be specialized for a program's types, so its dictionary would
/// look up types at run time for each message.
struct ActorTable: Sendable {
    /// Keeps the state out of the dictionary, where each empty slot and each copy for a snapshot would have its size.
    class AnyCell: @unchecked Sendable {
        // @unchecked: the state is changed only through the sole reference.
        /// The entry that has created the actor. It tells its timers from those of a removed one with the same id.
        final let birth: UInt64
        /// Whether a snapshot has saved this state and read it back.
        final let isChecked = Atomic(false)

        init(birth: UInt64) { self.birth = birth }
    }

    final class Cell<Target: ReplicatedActor>: AnyCell, @unchecked Sendable {
        // @unchecked: as its superclass.
        var state: Target

        init(_ state: Target, birth: UInt64) {
            self.state = state
            super.init(birth: birth)
        }
    }

    let target: any ReplicatedActor.Type
    /// Invariant: each is a ``Cell`` of ``target``. The catalog gives each table only the messages of its kind.
    private var cells: [ActorID: AnyCell] = [:]
    private var migratedVersion: UInt32 = 0

    init(of target: any ReplicatedActor.Type) { self.target = target }

    var count: Int { cells.count }

    func state<Target: ReplicatedActor>(of id: ActorID) -> Target? { cells[id].map(Self.state) }

    private static func state<Target: ReplicatedActor>(in cell: AnyCell) -> Target { (cell as! Cell<Target>).state }

    func birth(of id: ActorID) -> UInt64? { cells[id]?.birth }

    /// Up to `limit` ids in ascending order, beginning with the first that is greater than `after`.
    func ids(after: ActorID?, limit: Int) -> [ActorID] {
        Array(cells.keys.filter { id in after.map { $0 < id } ?? true }.sorted().prefix(max(0, limit)))
    }

    // MARK: Changes

    /// The actor's cell, which no copy of the table shares. Change it at once, and do not keep it.
    ///
    /// - Parameter birth: For an actor that does not exist yet, and is created.
    /// - Throws: If the actor's saved state cannot be decoded.
    @inline(__always)
    mutating func cellToChange<Target: ReplicatedActor>(of id: ActorID, birth: UInt64) throws -> Cell<Target> {
        let cell = (unsharedCell(of: id) ?? addCell(Target.self, id, birth: birth)) as! Cell<Target>
        cell.isChecked.store(false, ordering: .relaxed)
        return cell
    }

    mutating func migrate(to version: UInt32) {
        func migrate<Target: ReplicatedActor>(_: Target.Type) {
            let due = Target.migrations.filter { migratedVersion < $0.version && $0.version <= version }
            guard !due.isEmpty else { return }
            let current = Locked("")
            let old = cells
            let name: @Sendable () -> String = { "\(Target.kind) \(current.withLock { $0 }.debugDescription)" }
            cells = TrapScope.naming(name) {
                Dictionary(
                    uniqueKeysWithValues: old.map { [migratedVersion] id, cell -> (ActorID, AnyCell) in
                        current.withLock { $0 = id.text }
                        var state: Target = Self.state(in: cell)
                        due.run(on: &state, after: migratedVersion, through: version)
                        return (id, Cell(state, birth: cell.birth))
                    })
            }
        }
        migrate(target)
        migratedVersion = version
    }

    /// Nil if the actor does not exist, or a snapshot shares its cell.
    private mutating func unsharedCell(of id: ActorID) -> AnyCell? {
        func unshared(_ slot: inout AnyCell?) -> AnyCell? { isKnownUniquelyReferenced(&slot) ? slot : nil }
        return unshared(&cells[id])
    }

    @inline(never)
    private mutating func addCell<Target: ReplicatedActor>(_: Target.Type, _ id: ActorID, birth: UInt64) -> AnyCell {
        let shared = cells[id]
        let cell = Cell(shared.map(Self.state) ?? Target(migratedTo: migratedVersion), birth: shared?.birth ?? birth)
        cells[id] = cell
        return cell
    }

    mutating func remove(_ id: ActorID) {
        cells[id] = nil
        // A dictionary never shrinks by itself.
        if cells.capacity > 4 * cells.count + 64 { cells = Dictionary(uniqueKeysWithValues: cells.map { ($0, $1) }) }
    }
}

extension ActorTable: Encodable {
    private typealias Entry = (key: ActorID, value: AnyCell)

    /// A part of a snapshot. Coding takes many times the memory of its value, so it is done in pages.
    private struct Page<Target: ReplicatedActor>: Codable {
        var ids: [String]
        var births: [UInt64]
        var states: [Target]

        init(_ entries: [Entry]) {
            ids = entries.map { $0.key.text }
            births = entries.map { $0.value.birth }
            states = entries.map { ActorTable.state(in: $0.value) }
        }
    }

    private static let pageCapacity = 256

    func writePages(to sink: ([UInt8]) throws -> Void) throws {
        let unsorted = Array(cells)
        // Numbers are compared and moved without counting references.
        var order = unsorted.indices.map { (prefix: unsorted[$0].key.prefix, place: $0) }
        order.sort { $0.prefix == $1.prefix ? unsorted[$0.place].key < unsorted[$1.place].key : $0.prefix < $1.prefix }
        for start in stride(from: 0, to: order.count, by: Self.pageCapacity) {
            let entries = order[start...].prefix(Self.pageCapacity).map { unsorted[$0.place] }
            try sink(naming { try Self.page(of: target, entries) })
        }
    }

    /// Each state is read back once after it has changed, and not again for later snapshots.
    private static func page<Target: ReplicatedActor>(of _: Target.Type, _ entries: [Entry]) throws -> [UInt8] {
        let changed = entries.filter { !$0.value.isChecked.load(ordering: .relaxed) }
        let bytes: [UInt8]
        do {
            if 2 * changed.count > entries.count {
                bytes = try CodedValue.state(Page<Target>(entries))
            } else {
                if !changed.isEmpty { _ = try CodedValue.state(Page<Target>(changed)) }
                bytes = try CodedValue.checkedState(Page<Target>(entries))
            }
        } catch {
            let fault = entries.lazy.compactMap { Self.fault(of: state(in: $0.value) as Target, $0.key) }.first
            throw RaftError(
                .snapshotFailed, fault ?? "\(Target.kind) cannot be saved and read back: \(CodedValue.reason(error))")
        }
        for (_, cell) in changed { cell.isChecked.store(true, ordering: .relaxed) }
        return bytes
    }

    private static func fault<Target: ReplicatedActor>(of state: Target, _ id: ActorID) -> String? {
        guard let error = Result(catching: { try CodedValue.state(state) }).failure else { return nil }
        return "\(Target.kind) \(id.text.debugDescription) cannot be saved and read back: \(CodedValue.reason(error))"
    }

    mutating func add(page bytes: [UInt8]) throws { try add(page: bytes, of: target) }

    private mutating func add<Target: ReplicatedActor>(page bytes: [UInt8], of _: Target.Type) throws {
        let page: Page<Target>
        do { page = try CodedValue.state(Page<Target>.self, from: bytes) } catch {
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
        func encode<Target: ReplicatedActor>(_: Target.Type) throws {
            var container = encoder.singleValueContainer()
            try container.encode(cells.mapValues { Self.state(in: $0) as Target })
        }
        try naming { try encode(target) }
    }

    private func naming<Value>(_ body: () throws -> Value) rethrows -> Value {
        try TrapScope.naming({ [target] in "an actor of kind \(target.kind)" }, body)
    }
}
