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
    private var slots: [(id: EffectID, effect: Effect?)] = []
    private(set) var count = 0

    init(_ records: [Record] = []) {
        for record in records { append(record.effect, EffectID(index: LogIndex(record.index), number: record.number)) }
    }

    var records: [Record] {
        slots.compactMap { id, effect in effect.map { Record(index: id.index.rawValue, number: id.number, effect: $0) }
        }
    }

    mutating func append(_ effect: Effect, _ id: EffectID) {
        slots.append((id, effect))
        count += 1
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

    private func position(after id: EffectID) -> Int {
        var (low, high) = (0, slots.count)
        while low < high {
            let middle = (low + high) / 2
            if slots[middle].id <= id { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
