/// A task that waits for consecutive commands of a ``CommandGroup``. It can fail by itself, at its deadline or when it is
/// cancelled; the group then goes on without it.
final class GroupedCall: TaskCall, @unchecked Sendable {
    // @unchecked: the task sets the variables before anything else can end the call.

    /// The number of commands.
    let count: Int
    /// When its timeout has begun.
    let since: Instant
    /// Nil if the call was refused.
    var group: CommandGroup?
    /// The position of the first command in the group.
    var position = 0

    init(count: Int, since: Instant = .zero) {
        self.count = count
        self.since = since
    }

    /// The answer to those of its commands that have no output, once the call has ended.
    var error: RaftError {
        ownError ?? group?.error
            ?? RaftError(.invariantViolated, "bug: a call has ended without an answer", outcome: .unknown)
    }

    override func failed(_ error: RaftError) {
        group?.abandon(commandCount: count)
        super.failed(error)
    }
}

/// Stands in ``Deadlines`` for all calls of a group that have the timeout of its first one. Nearly every group is answered in
/// time. Otherwise each call gets a deadline of its own when the first is due.
final class GroupDeadline: PendingCall, @unchecked Sendable {
    // @unchecked: calls are added under the mailbox's lock. The thread that has claimed this takes them once no more can join.
    let timeout: Duration
    private let mailbox: MessageQueue<Message>
    private let deadlines: Deadlines
    private var calls: [GroupedCall] = []

    init(timeout: Duration, mailbox: MessageQueue<Message>, deadlines: Deadlines) {
        self.timeout = timeout
        self.mailbox = mailbox
        self.deadlines = deadlines
    }

    func add(_ call: GroupedCall) { calls.append(call) }

    /// Call it when the whole group has its answers.
    func cancel() { if claim() { calls = [] } }

    override func failed(_: RaftError) {
        mailbox.closeGroups()
        for call in exchange(&calls, with: []) {
            deadlines.add(call, within: timeout, since: call.since, "there was no result", outcome: .unknown)
        }
    }
}
