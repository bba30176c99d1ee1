internal import Logging
package import Raft
package import RaftTransport

/// Records who has changed members and permissions or has taken a backup, and who was refused.
///
/// The records go to a file as JSON lines, written on a thread of its own; without a file, to the node's log.
package final class AuditLog: Sendable {
    package enum Event: String {
        case members, permissions, backup, refusal, application
    }
    static let contents = "audit records"
    /// The interval at which ``check()`` must be called.
    static let tick = Duration.seconds(5)
    /// The caller in a connection that was refused during its handshake.
    private static let stranger = "unknown"

    private let node: NodeID
    private let logger: Logger
    private let output: (file: LineFile, loop: ThreadLoop)?
    private let now: @Sendable () -> Duration
    private let budget = Locked(RefusalBudget())

    /// - Throws: ``RaftError/Code/invalidConfiguration`` if the file cannot be written.
    init(_ path: String?, node: NodeID, logger: Logger, now: @escaping @Sendable () -> Duration) throws(RaftError) {
        self.node = node
        self.logger = logger
        self.now = now
        output = try path.map { path throws(RaftError) in
            (try LineFile(path, of: Self.contents, logger: logger), ThreadLoop(name: "raft-audit", isBackground: true))
        }
    }

    /// Records a request with its result. One that a node has sent on to the leader is recorded there.
    package func record(_ event: Event, by principal: Principal, _ action: String, failure: RaftError? = nil) {
        guard failure?.code != .notLeader else { return }
        let result = failure.map { $0.outcome == .unknown ? "unknown" : "failed" } ?? "done"
        write(event, principal.uri, action + (failure.map { ": \($0.message)" } ?? ""), result)
    }

    package func recordRefusal(of principal: Principal, _ reason: String) { recordRefusal(principal.uri, reason) }

    /// The node's log has these already.
    func recordRefusal(ofConnectionFrom address: String, _ reason: String) {
        if output != nil { recordRefusal(Self.stranger, "a connection from \(address): \(reason)") }
    }

    private func recordRefusal(_ caller: String, _ reason: String) {
        if budget.withLock({ $0.admit(caller, at: now()) }) { write(.refusal, caller, reason, "refused") }
    }

    /// Records how many refusals were left out.
    func check() {
        for (caller, count) in budget.withLock({ $0.takeSkipped(at: now()) }) {
            write(.refusal, caller, "\(count) more refusals", "refused")
        }
    }

    private func write(_ event: Event, _ identity: String, _ action: String, _ result: String) {
        let log = { @Sendable [logger] in logger.notice("audit: \(identity): \(action) (\(result))") }
        guard let (file, loop) = output else { return log() }
        let fields = [("identity", identity), ("event", event.rawValue), ("action", action), ("result", result)]
        let line =
            "{\"time\":\"\(UTC.text(UTC.now))\",\"node\":\(node)"
            + fields.map { ",\"\($0)\":\(JSONText.quoted($1))" }.joined() + "}\n"
        loop.post(
            Block {
                guard file.write(Array(line.utf8)) else { return log() }
                if event != .refusal { file.sync() }
            })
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
