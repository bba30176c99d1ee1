/// Divides the commands of a batch into proposals. Most batches need only one.
struct BatchLayout {
    /// Consecutive commands that share a proposal.
    struct Part {
        var positions: Range<Int>
        var payloadBytes: Int
        let kind: EntryKind
        let takesStoredReply: Bool
        let trace: TracedCall?
        let entry: AppliedEntry?

        /// - Parameter commands: those of the whole batch.
        func proposal(of commands: [EncodedCommand], term: Term?, call: PendingCall) -> Proposal {
            var proposal = Proposal(kind: kind, payload: [], term: term, call: call)
            proposal.payload.reserveCapacity(payloadBytes)
            if positions.count > 1 { proposal.ends = [] }
            proposal.ends?.reserveCapacity(positions.count)
            for position in positions {
                commands[position].appendPayload(to: &proposal.payload)
                let end = proposal.payload.count
                proposal.ends?.append(end)
            }
            return proposal
        }
    }

    private(set) var parts: [Part] = []
    private let limits: BatchLimits

    init(limits: BatchLimits) { self.limits = limits }

    /// Adds the next command that was not refused.
    mutating func add(_ command: EncodedCommand, at position: Int, trace: TracedCall?) {
        let next = Part(
            positions: position..<position + 1, payloadBytes: command.payloadBytes, kind: command.kind,
            takesStoredReply: command.takesStoredReply, trace: trace, entry: command.entry)
        guard let last = parts.indices.last, canJoin(parts[last], next) else { return parts.append(next) }
        parts[last].positions = parts[last].positions.lowerBound..<position + 1
        parts[last].payloadBytes += next.payloadBytes
    }

    private func canJoin(_ last: Part, _ next: Part) -> Bool {
        // Members trace single commands, and name the entry of a single command.
        guard last.trace == nil, next.trace == nil, last.entry == nil, next.entry == nil else { return false }
        return last.positions.upperBound == next.positions.lowerBound && last.kind == next.kind
            && last.takesStoredReply == next.takesStoredReply
            && limits.allow(count: last.positions.count + 1, payloadBytes: last.payloadBytes + next.payloadBytes)
    }
}
