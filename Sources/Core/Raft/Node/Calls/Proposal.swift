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
    /// Set if `payload` holds several commands of a batch, back to back: where each one ends. `call` is then their
    /// ``BatchCall``.
    var ends: [Int]?
    var turn = Turn.ordinary
    /// How long its caller waits; nil for as long as it takes.
    var timeout: Duration?

    var patience: Duration? { timeout?.bounded }
    var waitsForTurn: Bool { (kind == .command || kind == .sessionCommand) && turn != .urgent }
    /// Whether it holds a ``TrapNote``.
    var isNote: Bool { kind == .blank && !payload.isEmpty }
    var entryCount: Int { ends?.count ?? 1 }
    var payloadBytes: Int { payload.count }
    /// The size of its entries in the log.
    var byteCount: Int { payloadBytes + entryCount * EntryFormat.headerSize }

    /// The place of a command in `payload`.
    func range(at position: Int) -> Range<Int> { ends?.range(at: position) ?? payload.indices }

    /// Calls `body` with the payload of each entry.
    @inline(__always)
    func forEachPayload(_ body: (UnsafeRawBufferPointer) -> Void) {
        payload.withUnsafeBytes { all in
            for position in 0..<entryCount { body(UnsafeRawBufferPointer(rebasing: all[range(at: position)])) }
        }
    }

    /// Whether one of its commands, without the header of a session, meets a condition.
    func containsCommand(where condition: (ArraySlice<UInt8>) -> Bool) -> Bool {
        (0..<entryCount).contains { condition(kind.command(in: payload[range(at: $0)])) }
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
