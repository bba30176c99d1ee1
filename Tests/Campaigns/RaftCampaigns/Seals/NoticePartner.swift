internal import Raft
internal import RaftApplication

/// The outside world that gets the effects of a ``JobApplication``.
///
/// Invariant S6: An effect runs only after the reply of its entry is sealed, and with one key and one value. One that has begun
/// is carried out also during a stop, and no repair or acceptance drops any.
final class NoticePartner {
    private struct Purpose: Hashable {
        let entry: Int
        let person: Int
    }

    /// The entries that have requested effects.
    var claims: Set<Int> = []
    private var begun: [Purpose: (id: EffectID, value: Int)] = [:]
    private var done: Set<Purpose> = []
    private let world: SimulationWorld
    private let ledger: ReplyLedger

    init(_ world: SimulationWorld, _ ledger: ReplyLedger) {
        self.world = world
        self.ledger = ledger
    }

    var hasFinishedAllBegun: Bool { done.count == begun.count }
    var hasFinishedAll: Bool { done.count == claims.count * JobApplication.people.count }

    func begin(_ effect: JobApplication.Effect, _ id: EffectID, on member: JobMember) {
        let text = "effect \(id) on node \(member.id)"
        if !ledger.isDecided(effect.entry) { world.fail("S6", "\(text) runs before its entry is sealed") }
        // An acceptance may have replaced the state that has requested it.
        if !ledger.isReplacedByAcceptance(effect.entry) {
            ledger.check(effect.value, of: effect.entry, after: member.node.gate.lastApplied, in: text)
        }
        let purpose = Purpose(entry: effect.entry, person: effect.person)
        guard let earlier = begun.updateValue((id, effect.value), forKey: purpose), earlier != (id, effect.value) else {
            return
        }
        world.fail("S6", "\(text) is \(effect), which has run as \(earlier.id) with \(earlier.value)")
    }

    func finish(_ effect: JobApplication.Effect) { done.insert(Purpose(entry: effect.entry, person: effect.person)) }
}
