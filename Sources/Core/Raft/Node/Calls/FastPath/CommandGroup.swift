internal import Synchronization

/// Commands that tasks have proposed one after another, and that pass through the node as one proposal.
///
/// Each object that a caller's thread and the node's thread both use has to move between their processors' caches,
/// which costs more than the work on it. With a group, the node uses no object of a single caller.
///
/// Commands join while the group is the last message in the mailbox. Their outputs arrive in order. An error ends all
/// commands that have no output yet.
class CommandGroup: @unchecked Sendable {
    // @unchecked: commands are added under the mailbox's lock, and read after the group has left the mailbox. `error` is
    // written once, before `progress` says so.

    /// How large a group may become. A single command may be larger.
    struct Limits: Sendable {
        var count: Int
        var bytes: Int

        init(_ settings: borrowing Configuration) {
            // The mailbox and the leader accept or refuse a group as a whole, so it must be small beside their limits.
            // A skipped entry fails its call, which would be the whole group.
            count = settings.skippedEntries.isEmpty ? max(1, min(256, settings.maximumWaitingCalls / 16)) : 1
            bytes = min(64 << 10, settings.maximumUncommittedBytes / 16)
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

    let term: Term?
    /// Continues the tasks; nil if they wait on continuations.
    let queue: Unmanaged<AnsweredTasks>?
    /// The payloads, back to back.
    @exclusivity(unchecked) private var payloads: [UInt8] = []
    @exclusivity(unchecked) private var commands: [Command] = []
    /// The number of commands with an output, plus ``failed`` once the others have failed.
    private let progress = Atomic(0)
    private var failure: RaftError?

    required init(term: Term?, queue: Unmanaged<AnsweredTasks>?) {
        self.term = term
        self.queue = queue
        commands.reserveCapacity(32)
    }

    final var count: Int { commands.count }
    final var payloadBytes: Int { payloads.count }

    /// Adds the commands of one call.
    ///
    /// - Parameter splits: Where each payload but the last one ends.
    final func add(_ more: [UInt8], splits: some Sequence<Int>, for call: GroupedCall) {
        call.group = self
        call.position = count
        let start = payloads.count
        for split in splits { commands.append(Command(end: start + split)) }
        commands.append(Command(end: start + more.count, call: .passRetained(call)))
        if more.isEmpty { return }
        if start == 0 { payloads = more } else { payloads.append(contentsOf: more) }
    }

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

    /// The number of commands whose outputs may be read.
    final var answeredCount: Int { progress.load(ordering: .acquiring) & (Self.failed - 1) }

    /// The answer to the commands from ``answeredCount`` on, if they have failed.
    final var error: RaftError? { progress.load(ordering: .acquiring) >= Self.failed ? failure : nil }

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

    /// Whether all calls have been handed on.
    final var isFinished: Bool {
        let progress = progress.load(ordering: .acquiring)
        return progress > 0 && progress >= commands.count
    }

    /// Ends the parking of the tasks that have no answer yet, and returns their jobs. Call it when no more commands can
    /// join, and under the lock of `queue`: without that lock their calls cannot be handed on, and so stay alive.
    final func endParking() -> [UnownedJob] {
        let first = min(progress.load(ordering: .acquiring), commands.count)
        return commands[first...].compactMap { $0.call?.takeUnretainedValue().endParking() }
    }

    private func finish(_ range: Range<Int>) {
        let calls = commands[range].lazy.compactMap(\.call)
        guard let queue else {
            // Without a queue no task is parked, so there is no job.
            for call in calls { _ = call.takeRetainedValue().finish() }
            return
        }
        queue.takeUnretainedValue().add(calls)
    }
}
