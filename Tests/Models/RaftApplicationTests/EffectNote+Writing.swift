@testable import Raft
@testable import RaftApplication

// Writes notes as a leader of 0.8.0 does below cluster version 7, so that tests can replay them.

extension EffectNote {
    var id: EffectID {
        switch self {
        case .settled(let range):
            EffectID(
                index: LogIndex(2 << 62 | range.upperBound),
                number: UInt32(clamping: range.upperBound - range.lowerBound))
        case .described(let content, let kind, let isUnique):
            EffectID(index: LogIndex(3 << 62 | content), number: kind << 1 | (isUnique ? 1 : 0))
        }
    }
}

extension PendingEffects {
    /// Returns the ids of finished effects, each followed by at most one note.
    ///
    /// - Parameter applied: the last entry whose effects are known.
    func report<Machine: ReplicatedApplication>(
        _ done: [EffectID], through applied: LogIndex, of machine: Machine.Type
    ) -> [EffectID] where Machine.Effect == Effect {
        let finished = Set(done)
        var report: [EffectID] = []
        // The nearest effects on both sides that stay.
        var gap: (before: EffectID?, after: EffectID?)?
        var isNoted = false
        for id in done.sorted() {
            report.append(id)
            guard self[id] != nil else { continue }
            if gap == nil || gap?.after ?? id < id { (gap, isNoted) = (neighbours(of: id, besides: finished), false) }
            let (first, last) = (gap?.before?.index.next ?? 0, gap?.after?.index.previous ?? applied)
            if first <= id.index, id.index <= last {
                if !exchange(&isNoted, with: true) {
                    report.append(EffectNote.settled(first.rawValue...last.rawValue).id)
                }
            } else if let (content, kind) = hashes(id, of: machine) {
                report.append(EffectNote.described(content: content, kind: kind, isUnique: isUnique(id, content)).id)
            }
        }
        return report
    }

    private func isUnique(_ id: EffectID, _ content: UInt64) -> Bool {
        let others = ids(ofEntries: id.index.rawValue...id.index.rawValue, maximumCount: 17)
        return others.count < 17 && others.allSatisfy { $0 == id || contentHash($0) != content }
    }

    /// Ids on both sides of `id` between which only `finished` effects are pending; nil if that holds to the end.
    private func neighbours(of id: EffectID, besides finished: Set<EffectID>) -> (before: EffectID?, after: EffectID?) {
        let middle = slots.firstIndex { $0.id > id } ?? slots.count
        // The limit keeps a long row of removed slots from being searched for each report.
        let isEnd = { (at: Int) in
            abs(at - middle) > 2048 || slots[at].effect != nil && !finished.contains(slots[at].id)
        }
        return (
            (0..<middle).last(where: isEnd).map { slots[$0].id },
            (middle..<slots.count).first(where: isEnd).map { slots[$0].id }
        )
    }
}
