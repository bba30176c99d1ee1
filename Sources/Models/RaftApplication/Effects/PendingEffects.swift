internal import Raft

/// The effects that are not known to be done, in the order of their ids. It finds them by the place of an id, whatever its key.
struct PendingEffects<Effect: Codable & Sendable>: Sendable {
    /// An effect as a digest has it, and an earlier snapshot.
    struct Record: Codable {
        var index: UInt64
        var number: UInt32
        var effect: Effect
    }

    struct Slot {
        var id: EffectID
        /// Nil if it is removed, or if this program cannot decode its bytes.
        var effect: Effect?
        /// The value as the log or a snapshot has it; nil if this replica has only computed it.
        var bytes: [UInt8]?
        /// The number plus the offset gives the order of the requests. That may differ between replicas, so no digest covers it.
        var offset: Int32 = 0

        var isPending: Bool { effect != nil || bytes != nil }
        var record: Record? { effect.map { Record(index: id.index.rawValue, number: id.number, effect: $0) } }
    }

    /// A removed one stays without its effect, until half of all are such.
    var slots: [Slot]
    private(set) var count: Int
    var log = EffectLog()

    init(_ records: [Record] = [], offsets: [Int32] = []) {
        let slots = records.map { Slot(id: EffectID(index: LogIndex($0.index), number: $0.number), effect: $0.effect) }
        self.init(slots: slots, offsets: offsets)
    }

    init(slots: [Slot], offsets: [Int32]) {
        self.slots = slots
        count = slots.count
        for (at, offset) in zip(slots.indices, offsets) { self.slots[at].offset = offset }
    }

    /// One for each effect; nil if all were requested in the order of their ids.
    var offsets: [Int32]? {
        let offsets = slots.filter(\.isPending).map(\.offset)
        return offsets.contains { $0 != 0 } ? offsets : nil
    }

    /// Those that this program can read.
    var records: [Record] { slots.compactMap(\.record) }

    mutating func append(_ effect: Effect, _ id: EffectID) {
        slots.append(Slot(id: id, effect: effect))
        count += 1
    }

    mutating func replace(entriesAfter first: LogIndex, through last: LogIndex, with new: [Slot]) {
        let start = position(afterEntry: first)
        let range = start..<max(start, position(afterEntry: last))
        count += new.count - slots[range].count(where: \.isPending)
        slots.replaceSubrange(range, with: new)
    }

    /// Gives each effect of the newest entry the number that it wants, or the next free one. Those that want the same
    /// number keep their order.
    mutating func renumber(ofLastEntry index: LogIndex, wanted: (Effect) -> UInt32) {
        let start = firstOffset(below: slots.count) { slots[$0].id.index >= index }
        guard start < slots.count else { return }
        let groups = Dictionary(grouping: slots[start...].filter { $0.effect != nil }) { $0.effect.map(wanted) ?? 0 }
        slots.removeSubrange(start...)
        var number: UInt32 = 0
        for (first, effects) in groups.sorted(by: { $0.key < $1.key }) {
            number = max(number, first)
            for slot in effects {
                let id = EffectID(index: index, number: number, key: slot.id.key)
                slots.append(Slot(id: id, effect: slot.effect, offset: slot.offset))
                number += 1
            }
        }
    }

    func inOrderOfRequests(_ ids: [EffectID]) -> [EffectID] {
        guard ids.count > 1 else { return ids }
        let places = ids.map { id in (id.index, Int64(id.number) + Int64(slot(id)?.offset ?? 0)) }
        return ids.indices.sorted { places[$0] < places[$1] }.map { ids[$0] }
    }

    mutating func remove(_ id: EffectID) {
        guard slot(id) != nil else { return }
        slots[position(after: id) - 1] = Slot(id: id)
        count -= 1
        if slots.count > 2 * count { slots.removeAll { !$0.isPending } }
    }

    /// Nil also for a pending effect that this program cannot read.
    subscript(id: EffectID) -> Effect? { slot(id)?.effect }

    /// Nil unless the effect is pending.
    func slot(_ id: EffectID) -> Slot? {
        let end = position(after: id)
        return end > 0 && slots[end - 1].id.place == id.place && slots[end - 1].isPending ? slots[end - 1] : nil
    }

    /// The value for an operator, also if this program cannot read it.
    func text(of id: EffectID) -> String {
        (self[id].map { ShownValue($0) } ?? ShownValue(bytes: slot(id)?.bytes ?? [])).text
    }

    /// - Parameter id: nil for the first of all.
    func first(after id: EffectID?) -> EffectID? { slots[(id.map(position) ?? 0)...].first(where: \.isPending)?.id }

    mutating func replace(_ id: EffectID, with effect: Effect) {
        guard self[id] != nil else { return }
        let at = position(after: id) - 1
        slots[at].effect = effect
        slots[at].bytes = nil
    }

    func ids(ofEntries range: ClosedRange<UInt64>, maximumCount: Int = .max) -> [EffectID] {
        let end = { position(afterEntry: LogIndex($0)) }
        var ids: [EffectID] = []
        for at in (range.lowerBound == 0 ? 0 : end(range.lowerBound - 1))..<end(range.upperBound) {
            if slots[at].isPending { ids.append(slots[at].id) }
            if ids.count == maximumCount { break }
        }
        return ids
    }

    func position(afterEntry index: LogIndex) -> Int { position(after: EffectID(index: index, number: .max)) }

    private func position(after id: EffectID) -> Int {
        firstOffset(below: slots.count) { (slots[$0].id.index, slots[$0].id.number) > (id.index, id.number) }
    }
}
