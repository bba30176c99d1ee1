internal import Raft

/// What a leader has added to the ids of finished effects while those were not logged, for a program that requests other effects
/// for the same entries. An id is only a position, so such a program would forget the wrong effect and run the finished one
/// again.
///
/// Each note has the form of an id that no effect has. It changes nothing for the leader's own program.
///
/// The two highest bits of the id's index give the kind of the note:
///
///     kind  rest of the index     number
///     2     an entry              a count: this entry and that many before it have no effect left
///     3     a hash of the effect  a hash of its case; bit 0 is set if its entry has no equal effect
enum EffectNote {
    /// These entries have no effect left.
    case settled(ClosedRange<UInt64>)
    /// Describes the effect before this note, whose entry has others left.
    case described(content: UInt64, kind: UInt32, isUnique: Bool)

    private static let mask = UInt64.max >> 2

    init?(_ id: EffectID) {
        let value = id.index.rawValue & Self.mask
        switch id.index.rawValue >> 62 {
        case 2: self = .settled(value - min(value, UInt64(id.number))...value)
        case 3: self = .described(content: value, kind: id.number >> 1, isUnique: id.number & 1 == 1)
        default: return nil
        }
    }
}

extension PendingEffects {
    /// Forgets the effects with these ids, each of which a note may follow.
    ///
    /// - Parameter isolatesActors: whether an effect that differs from the leader's may only be taken for one of its own actor.
    mutating func finish<Machine: ReplicatedApplication>(
        _ report: [EffectID], of machine: Machine.Type, isolatesActors: Bool = false
    )
    where Machine.Effect == Effect {
        for (at, id) in report.enumerated() {
            switch (EffectNote(id), at + 1 < report.count ? EffectNote(report[at + 1]) : nil) {
            case (.settled(let range), _): for id in ids(ofEntries: range) { remove(id) }
            case (.described, _): break
            case (nil, .described(let content, let kind, let isUnique)):
                finish(id, content, kind, isUnique: isUnique, isolatesActors: isolatesActors, of: machine)
            case (nil, _): remove(id)
            }
        }
    }

    func contentHash(_ id: EffectID) -> UInt64? {
        guard let effect = self[id], let hashes = Fingerprinter.hashes(of: effect) else { return nil }
        return hashes.content >> 2
    }

    /// The kind of an actor's effect is that of the program's value inside it.
    func hashes<Machine: ReplicatedApplication>(_ id: EffectID, of _: Machine.Type) -> (content: UInt64, kind: UInt32)?
    where Machine.Effect == Effect {
        guard let effect = self[id], let whole = Fingerprinter.hashes(of: effect) else { return nil }
        let own = Machine.actorHooks.flatMap { Fingerprinter.hashes(of: $0.effect(effect).value) } ?? whole
        return (whole.content >> 2, UInt32(own.kind >> 33))
    }

    /// Removes the effect of the same entry that the leader has meant. A second report of it must change nothing.
    private mutating func finish<Machine: ReplicatedApplication>(
        _ id: EffectID, _ content: UInt64, _ kind: UInt32, isUnique: Bool, isolatesActors: Bool,
        of machine: Machine.Type
    ) where Machine.Effect == Effect {
        if contentHash(id) == content { return remove(id) }
        let candidates = [id] + ids(ofEntries: id.index.rawValue...id.index.rawValue)
        let same = candidates.first { contentHash($0) == content }
        guard let other = self[id] else {
            if isUnique, let same { remove(same) }
            return
        }
        let actors = isolatesActors ? Machine.actorHooks : nil
        let owner = actors?.effect(other).address
        let own = candidates.filter { candidate in self[candidate].flatMap { actors?.effect($0).address } == owner }
        guard let meant = same ?? own.first(where: { hashes($0, of: machine)?.kind == kind }) else { return }
        replace(meant, with: other)
        remove(id)
    }
}
