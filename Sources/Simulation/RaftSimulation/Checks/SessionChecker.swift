internal import Raft

/// Checks how each node handles session commands (I18, I20, I33).
package final class SessionChecker: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private struct Number: Hashable {
        var session: SessionID
        var sequence: UInt64
    }
    private var first: [Number: (id: LogID, reply: [UInt8]?)] = [:]
    private var outcomes: [LogIndex: SessionEvent.Outcome] = [:]
    private var digests: [LogIndex: UInt64] = [:]
    /// The indices of all commands of each session, whatever their outcome.
    private var activity: [SessionID: Set<LogIndex>] = [:]
    /// Returns how long ago an entry was committed, in nanoseconds, or nil if that is unknown.
    var age: (LogIndex) -> Int64? = { _ in nil }
    /// The minimum time without a command after which a session may expire, by any clock, in nanoseconds.
    var leastSilence: Int64 = 0
    private let fail: (_ invariant: String, _ text: String) -> Void

    package init(_ fail: @escaping (_ invariant: String, _ text: String) -> Void) { self.fail = fail }

    /// Adopts the results for those entries that a recovered cluster has kept.
    func takeOver(_ old: SessionChecker, through ids: Set<LogID>) {
        first = old.first.filter { ids.contains($0.value.id) }
    }

    /// Checks that a command has the same outcome on every node, and that all its replies are equal.
    ///
    /// Invariant I18: A command is applied at one index. A session's retries get the first reply. An active session
    /// does not expire. The commands of a batch that is neither repeated nor forwarded are applied in its order.
    func applied(_ event: SessionEvent, on node: NodeID) {
        activity[event.request.session, default: []].insert(event.id.index)
        let number = Number(session: event.request.session, sequence: event.request.sequence)
        let name = "command \(number.sequence) of session \(number.session)"
        if let other = outcomes.updateValue(event.outcome, forKey: event.id.index), other != event.outcome {
            fail("I18", "entry \(event.id) with \(name) was \(other) on one node, but \(event.outcome) on node \(node)")
        }
        if event.outcome == .refused { return }
        guard let known = first[number] else {
            if event.outcome == .repeated {
                fail("I18", "node \(node) handled entry \(event.id) as a retry of \(name), which was never applied")
            }
            first[number] = (event.id, event.reply)
            return
        }
        if event.outcome == .applied, known.id != event.id {
            fail("I18", "\(name) was applied at \(known.id), and again at \(event.id) on node \(node)")
        }
        if let reply = event.reply, reply != known.reply {
            fail("I18", "node \(node) returned a different reply to \(name) at \(event.id) than the first time")
        }
    }

    /// Checks the end of a session that a leader considers silent.
    ///
    /// I18: the session does not end if it had a command between the last entry that the leader knew and the entry that
    /// ends it. Nor does it end if its last command was committed only a short while ago.
    ///
    /// Invariant I33: No session expires early, given bounded clock drift.
    func expired(_ session: SessionID, unheardSince index: LogIndex, by id: LogID, on node: NodeID) {
        if let age = age(index), age < leastSilence {
            fail(
                "I33",
                "node \(node) ended session \(session) by entry \(id), \(age / 1_000_000) ms after entry \(index), its last activity; a session must last for at least \(leastSilence / 1_000_000) ms"
            )
        }
        guard let heard = activity[session]?.filter({ $0 > index && $0 < id.index }).min() else { return }
        fail(
            "I18",
            "node \(node) ended session \(session) by entry \(id) as silent since entry \(index), but entry \(heard) is a command of the session"
        )
    }

    /// I20: the sessions are part of the replicated state.
    func compare(_ digest: UInt64, through index: LogIndex, on node: NodeID) {
        if let other = digests.updateValue(digest, forKey: index), other != digest {
            fail("I20", "after entry \(index), node \(node) has different sessions than another node had")
        }
    }
}
