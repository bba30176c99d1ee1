extension ReplicaTraps {
    /// An attempt of an effect, which the next start suspects if the process ends during it.
    package struct EffectMark: Sendable {
        fileprivate let work: ProcessEnd.Work
        fileprivate let slot: ScopeMarks.Slot?
        /// How many processes have ended during this effect.
        fileprivate let endCount: Int
    }

    /// Effects that were running during this many crashes run one at a time, so that the next crash has a single suspect.
    private static let endCountOfTrial = 2

    /// Marks an attempt as running, until ``end(_:)``.
    ///
    /// After a trap outside all scopes, a trial begins without a pause, and no other effect begins during it. Otherwise newer
    /// effects with the same bug would end each process before the trial, or have the wrong effect blamed.
    ///
    /// - Throws: if it must wait for another ``quarantineRevision``.
    package func begin(effect subject: TrapSubject) throws(RaftError) -> EffectMark {
        if let refusal = refusal(of: subject) { throw refusal }
        let work = ProcessEnd.Work(cluster: cluster, subject: subject)
        let endCount = ledger.endCount(during: work)
        if endCount > 0, !ledger.followsUnscopedTrap, ledger.delays(work) {
            throw RaftError(
                .unavailable, "\(endCount) processes have ended during it, so it is tried again after a pause")
        }
        let mustWait =
            endCount >= Self.endCountOfTrial
            ? !ledger.beginTrial(afterEnds: endCount) : ledger.followsUnscopedTrap && ledger.awaitsTrial()
        if mustWait {
            throw RaftError(
                .unavailable, "the process has ended twice during several effects, so they run one at a time")
        }
        let slot = ledger.scopes?.take()
        if let slot { ledger.scopes?.write(work, as: .effect, in: slot) }
        return EffectMark(work: work, slot: slot, endCount: endCount)
    }

    /// Call it once, when the attempt has returned or thrown. That clears the effect of suspicion.
    package func end(_ mark: EffectMark) {
        if let slot = mark.slot { ledger.scopes?.giveBack(slot) }
        guard mark.endCount > 0 else { return }
        ledger.change { $0.removeAll { mark.work.isSuspected(by: $0, of: ledger.build) } }
        guard mark.endCount >= Self.endCountOfTrial else { return }
        ledger.trialEnd.withLock { $0 = .zero }
        ledger.announceRevision()
    }
}
