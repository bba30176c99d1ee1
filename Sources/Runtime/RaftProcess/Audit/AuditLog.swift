package import Logging
package import Raft
internal import RaftTransport

/// Records every administrative action, and who was refused.
///
/// An action is recorded before it begins, so a crash can lose only its result. The records go to a file as JSON lines,
/// written on a thread of its own; without a file, to the node's log.
package final class AuditLog: Sendable {
    package enum Event: String, Sendable {
        case members, permissions, backup, refusal, application, leadership, certificates, maintenance
    }
    enum Outcome: String {
        case begun, done, failed, unknown, redirected, refused
    }
    static let contents = "audit records"
    /// The interval at which ``check()`` must be called.
    static let tick = Duration.seconds(5)
    /// The caller in a connection that was refused during its handshake.
    private static let stranger = "unknown"
    /// How long an action waits for its record. A disk that hangs must not keep operators from repairing the cluster.
    static let patience = Duration.seconds(2)
    /// The most records that wait for a file that hangs. Further ones go only to the node's log.
    static let maximumWaitingCount = 10_000

    private struct Record {
        let line: String
        let needsSync: Bool
        let time: Duration
        let written: @Sendable (_ isInFile: Bool) -> Void
    }

    private let node: NodeID
    private let logger: Logger
    let output: (file: LineFile, loop: ThreadLoop)?
    private let timers: any Loop
    private let budget = Locked(RefusalBudget())
    /// The records that are not yet known to be in the file, oldest first.
    private let waiting = Locked<[Record]>([])
    private let recentActions = Locked<[String]>([])

    /// - Throws: ``RaftError/Code/invalidConfiguration`` if the file cannot be written.
    package init(_ path: String?, node: NodeID, logger: Logger, timers: any Loop) throws(RaftError) {
        (self.node, self.logger, self.timers) = (node, logger, timers)
        output = try path.map { path throws(RaftError) in
            (try LineFile(path, of: Self.contents, logger: logger), ThreadLoop(name: "raft-audit"))
        }
    }

    /// Records that an action begins. Once that is durable, `body` is called on any thread to perform it.
    package func begin(
        _ event: Event, by principal: Principal, _ action: String, _ body: @escaping @Sendable (AuditedAction) -> Void
    ) {
        let id = String(UInt64.random(in: 1 << 60 ... .max), radix: 16)
        let begun = AuditedAction(log: self, event: event, principal: principal, text: action, id: id)
        write(event, principal.uri, action, .begun, begun.fields) { body(begun) }
    }

    /// Records something that has happened already. Prefer ``begin(_:by:_:_:)``.
    package func record(_ event: Event, by principal: Principal, _ action: String, failure: RaftError? = nil) {
        guard failure?.code != .notLeader else { return }
        AuditedAction(log: self, event: event, principal: principal, text: action, id: nil).end(failure: failure)
    }

    /// Returns whether an action of many calls is new on the caller's connection.
    package func isNew(_ action: String, by principal: Principal) -> Bool {
        let key = "\(principal) \(principal.origin.address ?? "") \(action)"
        return recentActions.withLock { recent in
            guard !recent.contains(key) else { return false }
            recent = recent.suffix(63) + [key]
            return true
        }
    }

    package func recordRefusal(of principal: Principal, _ reason: String) {
        if admitsRefusal(of: principal.uri) {
            write(.refusal, principal.uri, reason, .refused, principal.origin.fields)
        }
    }

    /// The node's log has these already.
    func recordRefusal(ofConnectionFrom address: String, _ reason: String) {
        guard output != nil, admitsRefusal(of: Self.stranger) else { return }
        write(.refusal, Self.stranger, "a connection from \(address): \(reason)", .refused, [("address", address)])
    }

    private func admitsRefusal(of caller: String) -> Bool { budget.withLock { $0.admit(caller, at: timers.now) } }

    /// Records how many refusals were left out, and logs the records that have waited too long for the file.
    func check() {
        let overdue = timers.now - Self.patience
        for record in waiting.withLock({ $0 }) where record.time <= overdue { record.written(false) }
        for (caller, count) in budget.withLock({ $0.takeSkipped(at: timers.now) }) {
            write(.refusal, caller, "\(count) more refusals", .refused, [])
        }
    }

    /// - Parameter next: called once the record is in the file, or else in the node's log.
    func write(
        _ event: Event, _ identity: String, _ action: String, _ result: Outcome, _ details: [(String, String)],
        then next: (@Sendable () -> Void)? = nil
    ) {
        let once = Locked<Block?>(Block { next?() })
        let written = { @Sendable [logger] (isInFile: Bool) in
            guard let next = once.withLock({ $0.take() }) else { return }
            if !isInFile {
                let rest = details.map { " \($0)=\(JSONText.quoted($1))" }.joined()
                logger.notice("audit: \(identity): \(action) (\(result))\(rest)")
            }
            next.activate()
        }
        guard let (file, loop) = output else { return written(false) }
        let fields = [
            ("identity", identity), ("event", event.rawValue), ("action", action), ("result", result.rawValue),
        ]
        let line =
            "{\"time\":\"\(UTC.text(UTC.now))\",\"node\":\(node)"
            + (fields + details).map { ",\"\($0)\":\(JSONText.quoted($1))" }.joined() + "}\n"
        let record = Record(line: line, needsSync: event != .refusal, time: timers.now, written: written)
        let isQueued = waiting.withLock { waiting in
            guard waiting.count < Self.maximumWaitingCount else { return false }
            waiting.append(record)
            return true
        }
        guard isQueued else { return written(false) }
        if next != nil { timers.after(Self.patience, Block { written(false) }) }
        loop.post(Block { self.flush(to: file) })
    }

    private func flush(to file: LineFile) {
        let records = waiting.withLock { $0 }
        guard !records.isEmpty else { return }
        let isInFile =
            file.ensureExists() && file.write(records.flatMap(\.line.utf8))
            && (!records.contains(where: \.needsSync) || file.sync())
        waiting.withLock { $0.removeFirst(records.count) }
        for record in records { record.written(isInFile) }
    }

    /// Continues in the file that has the path now, or in a new one.
    package func reopen() {
        if let (file, loop) = output { loop.post(Block { file.reopen() }) }
    }

    /// Writes what is waiting, closes the file and ends the thread.
    func close() async {
        await withCheckedContinuation { continuation in beginClosing { continuation.resume() } }
    }

    func beginClosing(_ done: @escaping @Sendable () -> Void) {
        check()
        guard let (file, loop) = output else { return done() }
        loop.post(
            Block {
                file.close()
                loop.stop()
                done()
            })
    }
}
