internal import Raft

// See `EarlierRules.sortsEffects`.

extension PendingEffects {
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
}

extension ActorGroup.Effect {
    var rank: [UInt8] {
        let coded: any Encodable = value
        let key = try? CodedValue.sortKey(of: coded)
        return key ?? []
    }
}
