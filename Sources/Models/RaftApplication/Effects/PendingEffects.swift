internal import Raft

/// The effects that are not known to be done, in the order of their ids.
struct PendingEffects<Effect: Codable & Sendable>: Sendable {
    /// An effect as a snapshot holds it.
    struct Record: Codable {
        var index: UInt64
        var number: UInt32
        var effect: Effect
    }

    /// A removed one stays without its effect, until half of all are such.
    ///
    /// The number plus the offset gives the order of the requests. That may differ between replicas, so no digest covers it.
    private var slots: [(id: EffectID, effect: Effect?, offset: Int32)] = []
    private(set) var count = 0

    init(_ records: [Record] = [], offsets: [Int32] = []) {
        for record in records { append(record.effect, EffectID(index: LogIndex(record.index), number: record.number)) }
        for (at, offset) in zip(slots.indices, offsets) { slots[at].offset = offset }
    }

    /// One for each of the ``records``; nil if all were requested in the order of their ids.
    var offsets: [Int32]? {
        let offsets = slots.filter { $0.effect != nil }.map(\.offset)
        return offsets.contains { $0 != 0 } ? offsets : nil
    }

    var records: [Record] {
        slots.compactMap { id, effect, _ in
            effect.map { Record(index: id.index.rawValue, number: id.number, effect: $0) }
        }
    }

    mutating func append(_ effect: Effect, _ id: EffectID) {
        slots.append((id, effect, 0))
        count += 1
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
                slots.append((EffectID(index: index, number: number), slot.effect, slot.offset))
                number += 1
            }
        }
    }

    /// Gives the newest effects their ids in the order of `rank`. Those of equal rank keep their order.
    mutating func sortLast(_ count: Int, by rank: (Effect) -> [UInt8]) {
        let start = slots.count - count
        let requested = slots[start...].compactMap(\.effect)
        let ranks = requested.map(rank)
        let sources = ranks.indices.sorted { ranks[$0].lexicographicallyPrecedes(ranks[$1]) }
        for (place, source) in sources.enumerated() {
            slots[start + place].effect = requested[source]
            slots[start + place].offset = Int32(clamping: source - place)
        }
    }

    func inOrderOfRequests(_ ids: [EffectID]) -> [EffectID] {
        guard ids.count > 1 else { return ids }
        let places = ids.map { id in
            (id.index, Int64(id.number) + Int64(self[id] == nil ? 0 : slots[position(after: id) - 1].offset))
        }
        return ids.indices.sorted { places[$0] < places[$1] }.map { ids[$0] }
    }

    mutating func remove(_ id: EffectID) {
        guard self[id] != nil else { return }
        slots[position(after: id) - 1].effect = nil
        count -= 1
        if slots.count > 2 * count { slots.removeAll { $0.effect == nil } }
    }

    subscript(id: EffectID) -> Effect? {
        let end = position(after: id)
        return end > 0 && slots[end - 1].id == id ? slots[end - 1].effect : nil
    }

    /// - Parameter id: nil for the first of all.
    func first(after id: EffectID?) -> EffectID? { slots[(id.map(position) ?? 0)...].first { $0.effect != nil }?.id }

    mutating func replace(_ id: EffectID, with effect: Effect) {
        if self[id] != nil { slots[position(after: id) - 1].effect = effect }
    }

    func ids(ofEntries range: ClosedRange<UInt64>, maximumCount: Int = .max) -> [EffectID] {
        let end = { position(after: EffectID(index: LogIndex($0), number: .max)) }
        var ids: [EffectID] = []
        for at in (range.lowerBound == 0 ? 0 : end(range.lowerBound - 1))..<end(range.upperBound) {
            if slots[at].effect != nil { ids.append(slots[at].id) }
            if ids.count == maximumCount { break }
        }
        return ids
    }

    /// Ids on both sides of `id` between which only `finished` effects are pending; nil if that holds to the end.
    func neighbours(of id: EffectID, besides finished: Set<EffectID>) -> (before: EffectID?, after: EffectID?) {
        let middle = position(after: id)
        // The limit keeps a long row of removed slots from being searched for each report.
        let isEnd = { (at: Int) in
            abs(at - middle) > 2048 || slots[at].effect != nil && !finished.contains(slots[at].id)
        }
        return (
            (0..<middle).last(where: isEnd).map { slots[$0].id },
            (middle..<slots.count).first(where: isEnd).map { slots[$0].id }
        )
    }

    private func position(after id: EffectID) -> Int { firstOffset(below: slots.count) { slots[$0].id > id } }
}
