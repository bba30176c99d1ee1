/// The commands that tasks have proposed one after another, and that the node has yet to get. Pure.
///
/// Their callers copy them into one buffer, so the node's loop uses no object of a single caller. Such an object would
/// have to move between the processors' caches, which costs more than the work on it.
struct OpenBatch {
    private var calls: [CommandCall] = []
    /// Those of the first command, with the longest timeout of all.
    private(set) var options = ProposalOptions()
    private(set) var trace: TracedCall?
    /// As in ``Proposal``.
    private var payload: [UInt8] = []
    private var ends: [Int] = []

    var isEmpty: Bool { ends.isEmpty }

    /// Whether a command may join. Members trace only a command that is alone.
    func takes(bytes: Int, _ other: ProposalOptions, isTraced: Bool, within limits: BatchLimits) -> Bool {
        isEmpty
            || trace == nil && !isTraced && options.isAlike(other)
                && limits.allow(count: calls.count + 1, payloadBytes: payload.count + bytes)
    }

    mutating func add(_ command: [UInt8], _ other: ProposalOptions, trace: TracedCall?, for call: CommandCall) {
        if isEmpty {
            options = other
            self.trace = trace
            payload = command
            calls.reserveCapacity(32)
            ends.reserveCapacity(32)
        } else {
            if let longest = options.timeout { options.timeout = other.timeout.map { max($0, longest) } }
            payload += command
        }
        ends.append(payload.count)
        calls.append(call)
    }

    mutating func takeCalls() -> [CommandCall] { exchange(&calls, with: []) }

    func proposal(answering call: PendingCall) -> Proposal {
        Proposal(
            kind: options.entryKind, payload: payload, term: options.term, call: call,
            ends: ends.count > 1 ? ends : nil, turn: options.turn, timeout: options.timeout)
    }
}

extension ProposalOptions {
    /// Whether a node treats the commands with these options alike, apart from their timeouts.
    fileprivate func isAlike(_ other: ProposalOptions) -> Bool {
        entryKind == other.entryKind && term == other.term && turn == other.turn
            && forwarding.isSame(as: other.forwarding)
    }
}
