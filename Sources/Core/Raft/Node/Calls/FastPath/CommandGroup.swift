internal import Synchronization

/// Commands that tasks have proposed one after another, and that pass through the node as one proposal.
///
/// Each object that a caller's thread and the node's thread both use has to move between their processors' caches,
/// which costs more than the work on it. With a group, the node uses no object of a single caller.
///
/// Commands join while the group is the last message in the mailbox. Their answers arrive in order: from the Applier, or from
/// the leader if the group was forwarded. An answer is an output, or the refusal of that command alone. An error of the group
/// ends all commands that have no answer yet.
class CommandGroup: @unchecked Sendable {
    // @unchecked: commands are added under the mailbox's lock, and read after the group has left the mailbox. `error` is
    // written once, before `progress` says so, and `refusals` is set before `hasRefusals` says so.

    /// How large a group may become. A single command may be larger.
    struct Limits: Sendable {
        var count: Int
        var bytes: Int

        init(_ settings: borrowing Configuration, isForwarded: Bool = false) {
            // The mailbox and the leader accept or refuse a group as a whole, so it must be small beside their limits.
            // A skipped entry fails its call, which would be the whole group.
            count = settings.skippedEntries.isEmpty ? max(1, min(256, settings.maximumWaitingCalls / 16)) : 1
            bytes = min(64 << 10, settings.maximumUncommittedBytes / 16)
            guard isForwarded else { return }
            count = max(1, min(count, settings.maximumForwardedCalls / 16))
            bytes = min(bytes, settings.maximumForwardedBytes / 16)
        }

        func allow(count: Int, payloadBytes: Int) -> Bool {
            count <= self.count && payloadBytes + count * EntryFormat.headerSize <= bytes
        }
    }

    private struct Command {
        /// Where its payload ends.
        var end: Int
        /// Set on the last command of each call. The group owns this reference until it hands the call on.
        var call: Unmanaged<GroupedCall>?
    }

    private static let failed = 1 << 32

    private let kind: EntryKind
    private let term: Term?
    private let forwarding: Forwarding
    /// The longest timeout of its commands; nil if one of them has none.
    private(set) var timeout: Duration?
    /// Nil if the first command has no timeout.
    let deadline: GroupDeadline?
    private let delay: BatchDelay?
    /// The payloads, back to back.
    @exclusivity(unchecked) private var payloads: [UInt8] = []
    @exclusivity(unchecked) private var commands: [Command] = []
    /// The number of commands with an output, plus ``failed`` once the others have failed.
    private let progress = Atomic(0)
    private var failure: RaftError?
    private var refusals: Locked<[Int: RaftError]>?
    private let hasRefusals = Atomic(false)
    /// The number of commands whose callers were cancelled, or have reached their deadlines.
    private let abandonedCount = Atomic(0)

    /// - Parameter options: those of the first command.
    required init(_ options: ProposalOptions, deadline: GroupDeadline? = nil, delay: BatchDelay? = nil) {
        kind = options.entryKind
        term = options.term
        forwarding = options.forwarding
        timeout = options.timeout
        self.deadline = deadline
        self.delay = delay
        commands.reserveCapacity(32)
    }

    final var count: Int { commands.count }
    final var payloadBytes: Int { payloads.count }

    /// Whether the node would treat a command with these options like those of the group.
    final func matches(_ options: ProposalOptions) -> Bool {
        kind == options.entryKind && term == options.term && forwarding.isSame(as: options.forwarding)
    }

    /// Adds the commands of one call.
    ///
    /// - Parameter splits: Where each payload but the last one ends.
    final func add(_ more: [UInt8], splits: some Sequence<Int>, for call: GroupedCall, timeout: Duration?) {
        if let longest = self.timeout, timeout != longest { self.timeout = timeout.map { max($0, longest) } }
        if let deadline, deadline.timeout == timeout { deadline.add(call) }
        call.group = self
        call.position = count
        let start = payloads.count
        for split in splits { commands.append(Command(end: start + split)) }
        commands.append(Command(end: start + more.count, call: .passRetained(call)))
        if more.isEmpty { return }
        if start == 0 { payloads = more } else { payloads.append(contentsOf: more) }
    }

    /// The commands as in ``Proposal/payload`` and ``Proposal/ends``.
    final var joinedPayloads: (payload: [UInt8], ends: [Int]?) { (payloads, count > 1 ? commands.map(\.end) : nil) }

    final func forEachPayload(_ body: (UnsafeRawBufferPointer) -> Void) {
        payloads.withUnsafeBytes { all in
            var start = 0
            for command in commands {
                body(UnsafeRawBufferPointer(rebasing: all[start..<command.end]))
                start = command.end
            }
        }
    }

    // MARK: Answers

    /// The number of commands whose answers may be read.
    final var answeredCount: Int { progress.load(ordering: .acquiring) & (Self.failed - 1) }

    /// The answer to the commands from ``answeredCount`` on, if they have failed.
    final var error: RaftError? { progress.load(ordering: .acquiring) >= Self.failed ? failure : nil }

    /// The error that a command has in place of an output.
    ///
    /// - Parameter position: Below ``answeredCount``.
    final func refusal(at position: Int) -> RaftError? {
        hasRefusals.load(ordering: .acquiring) ? refusals?.withLock { $0[position] } : nil
    }

    /// Notes the answer of a command that is not counted as answered yet.
    final func setRefusal(_ error: RaftError, at position: Int) {
        if refusals == nil { refusals = Locked([:]) }
        refusals?.withLock { $0[position] = error }
        hasRefusals.store(true, ordering: .releasing)
    }

    /// Ends the calls that have all their outputs with the first `count`. Does nothing after ``fail(_:)``.
    final func answer(first count: Int) {
        let before = progress.load(ordering: .relaxed)
        guard before < count,
            progress.compareExchange(expected: before, desired: count, ordering: .acquiringAndReleasing).exchanged
        else { return }
        finish(before..<count)
    }

    /// Ends all other calls. Called at most once, on any thread.
    final func fail(_ error: RaftError) {
        failure = error
        finish(progress.add(Self.failed, ordering: .acquiringAndReleasing).oldValue..<commands.count)
    }

    /// Notes that a caller no longer waits for its commands.
    final func abandon(commandCount: Int) { abandonedCount.add(commandCount, ordering: .relaxed) }

    /// Whether none of its callers waits any more.
    final var isAbandoned: Bool { abandonedCount.load(ordering: .relaxed) == count }

    private func finish(_ range: Range<Int>) {
        let calls = commands[range].lazy.compactMap(\.call)
        delay?.noteAnswered(calls.count)
        for reference in calls {
            let call = reference.takeRetainedValue()
            if call.claim() { call.end() } else { delay?.noteContinued() }
        }
        if range.upperBound == count { deadline?.cancel() }
    }
}
