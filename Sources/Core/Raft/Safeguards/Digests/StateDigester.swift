internal import Logging

/// Takes the digests by which the members compare their states, and sends them to the node.
///
/// The state machine's own ``StateMachine/stateDigest`` is used if there is one. Otherwise a ``CodedDigester`` hashes a
/// `Codable` state. When such a state is outvoted and the leader's snapshot replaces it, this type also logs the first field
/// in which the two differ.
struct StateDigester {
    /// The replacement of an outvoted `Codable` state.
    struct Repair {
        /// The old state after the snapshot's last entry; nil if it cannot be compared.
        fileprivate let outvoted: CodedState?
    }

    /// Beyond this limit a repair does not name the field.
    private static let maximumEntryCount: UInt64 = 50_000

    /// Nil if the state is not `Codable`, or the settings forbid hashing it.
    private let coded: CodedDigester?

    init<Machine: StateMachine>(for _: Machine.Type, _ settings: Configuration, builder: SnapshotBuilder?) {
        let isCoded = Machine.self is any Codable.Type || Machine.machineHooks != nil
        coded = isCoded && settings.comparesCodableStates ? CodedDigester(settings, builder: builder) : nil
    }

    /// - Parameter isUrgent: hashes a `Codable` state even if its ``DigestPace`` would leave this digest out.
    func digest(isUrgent: Bool = false, in applier: isolated some ApplierContext) {
        let node = applier.node
        let index = applier.lastAppliedID.index
        if let value = ownDigest(in: applier) {
            node.post(.local(.digested(StateDigest(index: index, value: value))))
            return
        }
        coded?.digest(applier.machine, after: index, now: applier.loop.now, isUrgent: isUrgent, applier.traps) {
            node.post(.local(.digested($0)))
        }
    }

    private func ownDigest(in applier: isolated some ApplierContext) -> UInt64? {
        try? applier.traps.runOnState(.digestingState) { applier.machine.stateDigest }
    }

    // MARK: Repairs

    /// Call it before a snapshot replaces the state. It may apply entries, so the Applier may have failed afterwards.
    ///
    /// - Returns: nil unless the state is `Codable` and outvoted.
    func beginRepair(through last: LogID, in applier: isolated some ApplierContext) -> Repair? {
        guard applier.gate.isOutvoted, coded != nil, ownDigest(in: applier) == nil else { return nil }
        return Repair(outvoted: outvotedState(after: last, in: applier))
    }

    /// Call it when a snapshot has replaced the state, before the node hears of that.
    func stateWasReplaced(by repair: Repair?, in applier: isolated some ApplierContext) {
        if repair == nil {
            digest(in: applier)
        } else {
            // A late digest of the old state would be taken for one of the new state.
            coded?.forgetState()
        }
    }

    /// Call it after the node was told of the new state.
    func finish(_ repair: Repair, in applier: isolated some ApplierContext) {
        digest(isUrgent: true, in: applier)
        if let outvoted = repair.outvoted { logDifference(from: outvoted, in: applier) }
    }

    /// Returns the outvoted state as it is after `last`, so that later entries do not count as differences. Nobody is served
    /// from it. Nil if it cannot be compared.
    private func outvotedState(after last: LogID, in applier: isolated some ApplierContext) -> CodedState? {
        let applied = applier.lastAppliedID.index
        // A start discards an outvoted state.
        if applied == 0, applier.settings.environment.past == .outvoted { return nil }
        guard applied <= last.index, last.index.rawValue - applied.rawValue <= Self.maximumEntryCount else {
            return nil
        }
        guard CodedState.of(applier.machine)?.isIndependentCopy == true else { return nil }
        if applied < last.index {
            // The own entries are known to be committed only if they lead to the snapshot's last one.
            let own = try? applier.reader.readNow(from: last.index, through: last.index, maximumBytes: 1)
            guard own?.last == last else { return nil }
        }
        while applier.lastAppliedID.index < last.index {
            let before = applier.lastAppliedID.index
            do { try applier.applyFromLog(notBeyond: last.index, mayWait: true) } catch { return nil }
            guard applier.lastAppliedID.index > before else { return nil }
        }
        return CodedState.of(applier.machine)
    }

    private func logDifference(from outvoted: CodedState, in applier: isolated some ApplierContext) {
        guard let new = CodedState.of(applier.machine) else { return }
        let logger = applier.logger
        let index = applier.lastAppliedID.index
        applier.builder?.betweenBuilds { [traps = applier.traps, node = applier.node] in
            guard let place = outvoted.difference(from: new) else { return }
            node.post(.local(.seals(.field(place))))
            traps?.reportDivergence(at: place, "replicas differed \(place)")
            logger?.error("the replaced state differed from the leader's after entry \(index), \(place)")
        }
    }
}
