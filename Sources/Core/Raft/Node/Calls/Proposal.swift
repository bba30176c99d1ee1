/// A command to be appended to the log, with its caller.
struct Proposal: Sendable {
    typealias Turn = ProposalOptions.Turn

    var kind = EntryKind.command
    var payload: [UInt8]
    /// The only term in which to append it; nil accepts any.
    var term: Term?
    /// The type depends on the kind of entry: `PendingOutput` for commands, `PendingSessionCall` for `.session`,
    /// `PendingBarrier` for `.blank`.
    var call: PendingCall
    /// How to forward the command to the leader. Nil if it must not be forwarded, for example because another member
    /// has forwarded it already.
    var forward: ForwardCall?
    /// Several commands, in place of `payload`. `call` is then their `TypedGroup.Call`.
    var group: CommandGroup?
    /// Set if `payload` holds several commands of a batch, back to back: where each one ends. `call` is then their
    /// ``BatchCall``.
    var ends: [Int]?
    var turn = Turn.ordinary
    /// How long its caller waits; nil for as long as it takes. A group has its own.
    var timeout: Duration?

    var patience: Duration? { (group?.timeout ?? timeout)?.bounded }
    var waitsForTurn: Bool { (kind == .command || kind == .sessionCommand) && turn != .urgent }
    /// Whether no caller waits any more.
    var isAbandoned: Bool { call.isSettled || group?.isAbandoned == true }
    /// Whether it holds a ``TrapNote``.
    var isNote: Bool { kind == .blank && !payload.isEmpty }
    var entryCount: Int { group?.count ?? ends?.count ?? 1 }
    var payloadBytes: Int { group?.payloadBytes ?? payload.count }
    /// The size of its entries in the log.
    var byteCount: Int { payloadBytes + entryCount * EntryFormat.headerSize }

    /// The place of a command in `payload`. Not for a group.
    func range(at position: Int) -> Range<Int> { ends?.range(at: position) ?? payload.indices }

    /// The commands in the form of `payload` and `ends`, also those of a group.
    var commands: (payload: [UInt8], ends: [Int]?) { group?.joinedPayloads ?? (payload, ends) }

    /// Calls `body` with the payload of each entry.
    @inline(__always)
    func forEachPayload(_ body: (UnsafeRawBufferPointer) -> Void) {
        if let group { return group.forEachPayload(body) }
        payload.withUnsafeBytes { all in
            for position in 0..<entryCount { body(UnsafeRawBufferPointer(rebasing: all[range(at: position)])) }
        }
    }

    /// Whether one of its commands, without the header of a session, meets a condition.
    func containsCommand(where condition: (ArraySlice<UInt8>) -> Bool) -> Bool {
        let (payload, ends) = commands
        return (0..<entryCount).contains { position in
            condition(kind.command(in: payload[ends?.range(at: position) ?? payload.indices]))
        }
    }

    /// Returns a proposal for each command of a batch.
    func split() -> [Proposal] {
        (0..<entryCount).map {
            Proposal(
                kind: kind, payload: Array(payload[range(at: $0)]), term: term, call: call.part(at: $0), turn: turn,
                timeout: timeout)
        }
    }
}
