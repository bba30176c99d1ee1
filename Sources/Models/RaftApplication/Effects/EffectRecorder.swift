internal import Raft

/// Proposes ``EffectRecord``s while its node leads, one at a time. The effects that are requested meanwhile share the next.
final class EffectRecorder<Machine: ReplicatedApplication>: Sendable {
    /// The group's clients wait behind a part.
    private static var maximumPartBytes: Int { 256 << 10 }

    /// Asks for another ``act(on:in:)``.
    let onEnd = LockedFunction<Void>()
    private weak let node: RaftNode<HostedApplication<Machine>>?
    private let loop: any Loop
    private let partBytes: Int
    /// The term whose record is under way; nil if none is.
    private let recordingTerm = Locked<Term?>(nil)

    init(_ node: RaftNode<HostedApplication<Machine>>, maximumCommandBytes: Int) {
        self.node = node
        loop = node.loop
        partBytes = min(max(maximumCommandBytes - EffectRecord.Part.overhead, 1), Self.maximumPartBytes)
    }

    /// Call it on the state machine's thread, once the entries of all earlier terms are applied.
    func act(on context: ApplicationContext<Machine>, in term: Term) {
        guard context.effects.count > 0, context.effects.hasUnlogged else { return }
        guard recordingTerm.withLock({ exchange(&$0, with: term) }) != term else { return }
        node?.sealBeforeRecord(in: term)
        let effects = context.effects
        let applied = context.entry.index
        let traps = node?.traps
        // While an encoder is held, effects still run, with the values that each replica has computed.
        let encoded = try? traps.runOnState(.savingState) { effects.nextRecord(through: applied, limit: partBytes) }
        let record = encoded ?? effects.nextRecord(through: applied, limit: partBytes, encodes: false)
        propose(record.parts(ofAtMost: partBytes)[...], in: term)
    }

    private func propose(_ parts: ArraySlice<EffectRecord.Part>, in term: Term) {
        guard let part = parts.first else { return end(term) }
        let command = HostedCommand<Machine.Command>(.effects(.unstamped, part), requiredVersion: Machine.firstVersion)
        node?.proposeUncounted(command, options: ProposalOptions(term: term)) { [self] result in
            guard result.failure != nil else { return propose(parts.dropFirst(), in: term) }
            loop.after(SchedulerRules.pauses.lowerBound, Block { [self] in end(term) })
        }
    }

    private func end(_ term: Term) {
        recordingTerm.withLock { if $0 == term { $0 = nil } }
        onEnd(())
    }
}
