// Reports what happens to the entries of traced calls.

extension LeaderRules {
    /// Begins to trace those of `proposals` whose callers ask for it. Their entries begin at `first`.
    func trace(
        _ proposals: [Proposal], from first: LogIndex, _ state: inout NodeState, _ effects: inout Effects
    ) {
        var traced: [TracedEntry] = []
        var steps: [TracedStep] = []
        // By position, because copying each proposal would cost more than looking at it.
        var next = first
        for position in proposals.indices {
            let index = next
            next = index.advanced(by: proposals[position].entryCount)
            guard let call = proposals[position].call.trace else { continue }
            traced.append(TracedEntry(index: index, span: call.span))
            steps.append(
                TracedStep(
                    name: .queue, parent: call.span, node: state.me, entry: index, began: call.since,
                    ended: max(call.since, state.now)))  // It may have been proposed during this step.
        }
        guard !traced.isEmpty else { return }
        state.traces.append(
            traced, entryCount: proposals.count, sentTo: progress.filter { $0.stream != nil }.map(\.peer),
            now: state.now)
        effects.add(.trace(steps))
    }

    func noteTracedCopies(_ state: inout NodeState, _ effects: inout Effects) {
        let (progress, me, now) = (progress, state.me, state.now)
        let steps = state.traces.noteCopies(on: me, now: now) { peer in
            progress.first { $0.peer == peer && $0.stream != nil }?.matchIndex
        }
        if !steps.isEmpty { effects.add(.trace(steps)) }
    }
}
