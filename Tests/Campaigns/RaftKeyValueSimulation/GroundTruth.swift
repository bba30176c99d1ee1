internal import Raft
internal import RaftCampaigns
internal import RaftKeyValue
internal import RaftKeyValueModel

/// The true state of the run, independent of nodes and clients: the committed commands, their effects, and the answers
/// that clients have received.
final class GroundTruth: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the simulation's scheduler.
    let world: SimulationWorld
    let tally: KeyValueTally
    private(set) var store: ReferenceStore
    /// Every entry that a node has made durable, and the time when the first node did.
    private var entries: [LogID: (entry: Entry, at: Int64)] = [:]
    /// The indices of each committed command.
    private(set) var places: [KeyValueCommand: [UInt64]] = [:]
    private var unique: Set<KeyValueCommand> = []
    private var denied: Set<KeyValueCommand> = []
    /// The highest revision that a completed write or linearizable read has shown.
    private(set) var acknowledged: UInt64 = 0
    private var sessions = ReferenceSessions()
    var leases = LeaseGroundTruth()
    /// The term of the last command.
    private(set) var term: Term = 0

    init(_ world: SimulationWorld, tally: KeyValueTally, lie: Lie?) {
        store = ReferenceStore(lie: lie)
        self.world = world
        self.tally = tally
    }

    var now: Int64 { world.scheduler.nanoseconds }

    func fail(_ invariant: String, _ text: String) { world.fail(invariant, text) }

    // MARK: The log

    func appended(_ entry: Entry) { if entries[entry.id] == nil { entries[entry.id] = (entry, now) } }

    /// Applies all newly committed entries.
    func advance() {
        while store.last < UInt64(world.committedCount) {
            let id = world.committed(at: Int(store.last))
            let index = id.index.rawValue
            guard let (entry, appendedAt) = entries[id] else {
                return fail("I5", "entry \(id) is committed, but no node has made it durable")
            }
            guard let payload = sessions.command(in: entry) else {
                if entry.kind == .sessionCommand { tally.met(.writeRepeatedInSession) }
                store.pass(index)
                continue
            }
            guard var command = try? KeyValueCommand(decoding: payload) else {
                return fail("I5", "entry \(id) is committed, but cannot be decoded as a key-value command")
            }
            if case .transaction(var transaction) = command {
                // The server adds this mark. Commands are looked up as their clients sent them.
                transaction.isUnbounded = false
                command = .transaction(transaction)
            }
            var drawnID: UInt64?
            if case .grant(let milliseconds, let id) = StoreCommand(command) {
                // The server adds this too.
                drawnID = id
                command = .grant(milliseconds: milliseconds)
            }
            store.apply(command, at: index, leaseID: drawnID)
            term = id.term
            note(command, at: index, appendedAt)
        }
    }

    private func note(_ command: KeyValueCommand, at index: UInt64, _ appendedAt: Int64) {
        places[command, default: []].append(index)
        if unique.contains(command) {
            if places[command]!.count > 1 {
                fail(
                    "I18",
                    "a write is committed twice, at entries \(places[command]![0]) and \(index): \(Self.text(command))")
            }
            if denied.contains(command) {
                fail("I19", "a write was refused, but is committed at \(index): \(Self.text(command))")
            }
        }
        switch command {
        case .grant(let milliseconds):
            guard case .granted(let id) = store.applied[index]?.output else { return }
            leases.granted(id, milliseconds: milliseconds, in: term)
        case .revoke(let lease):
            guard case .revoked(wasThere: true, let keyCount) = store.applied[index]?.output else { return }
            if keyCount > 0 { tally.met(.keysWentWithLease) }
            if let text = leases.ended(lease, at: index, appendedAt: appendedAt) { fail("I29", text) }
            if leases.term(lease).map({ $0 < term }) ?? false { tally.met(.leaseEndedInLaterTerm) }
            tally.met(leases.wasRevoked(lease) ? .leaseRevoked : .leaseExpired)
        case .compact:
            if store.compactions.last?.at == index { tally.met(.historyCompacted) }
        default: break
        }
    }

    // MARK: Nodes

    /// I28: checks the changes that a node's state machine reports after entry `after`, and what they have replaced.
    func check(_ changes: [UInt8], previous: [UInt8], after: UInt64, through: UInt64, on node: NodeID) {
        advance()
        guard let told = try? KeyChange.all(decoding: changes[...]),
            let replaced = try? PreviousEntry.all(decoding: previous[...])
        else {
            return fail("I28", "node \(node) reported changes through \(through) that cannot be decoded")
        }
        let first = store.firstChange(after: ChangePosition(revision: after))
        let end = store.firstChange(after: ChangePosition(revision: through))
        guard store.last >= through else {
            return fail("I5", "node \(node) applied \(through), but only \(store.last) is committed")
        }
        let expected = store.changes[first..<end]
        let known = expected.compactMap { change in
            store.replaced(by: change).map { PreviousEntry(position: change.position, entry: $0) }
        }
        if replaced != known {
            fail("I28", "node \(node) reported \(replaced) as replaced after \(after) through \(through), not \(known)")
        }
        guard !told.elementsEqual(expected) else { return }
        let place = zip(told, expected).first { $0 != $1 }
        fail(
            "I28",
            "node \(node) reported \(told.count) changes after \(after) through \(through), expected \(expected.count); first difference: \(place.map { "\(Self.text($0.0)) instead of \(Self.text($0.1))" } ?? "one is missing")"
        )
    }

    /// Checks the whole state of a node, as far as the node has applied the log.
    ///
    /// Invariant I28: Keys, leases and history match the applied commands, after every crash and snapshot.
    func check(_ machine: borrowing KeyValueMachine, on node: NodeID) throws {
        advance()
        let index = machine.lastApplied?.index.rawValue ?? 0
        guard index <= store.last else {
            return fail("I5", "node \(node) has applied entry \(index), but only \(store.last) is committed")
        }
        func differ(_ what: String, _ has: some Equatable, _ means: some Equatable) {
            fail("I28", "node \(node) at entry \(index) has wrong \(what): \(has) instead of \(means)")
        }
        let entries = try machine.range(KeyRange(), limit: KeyValueLimits.maximumRangeCount).entries
        let expected = store.entries(at: index)
        if entries != expected {
            differ("keys", entries.map { Self.text($0) }, expected.map { Self.text($0) })
        }
        let leases = try machine.leases()
        let live = store.leases(at: index)
        if leases != live { differ("leases", leases, live) }
        let compacted = store.compacted(at: index)
        guard machine.compacted == compacted else {
            return differ("compaction", machine.compacted, compacted)
        }
        let history = try machine.changes(after: ChangePosition(revision: compacted), maximumBytes: 1 << 30).changes
        let first = store.firstChange(after: ChangePosition(revision: compacted))
        let end = store.firstChange(after: ChangePosition(revision: index))
        if !history.elementsEqual(store.changes[first..<end]) {
            differ("changes", history.map { Self.text($0) }, store.changes[first..<end].map { Self.text($0) })
        }
        // The state after some revision that is still kept.
        guard index > compacted else { return }
        let revision = compacted + 1 + index * 7919 % (index - compacted)
        let past = try machine.read(KeyQuery(KeyRange(), revision: revision)).entries
        let remembered = store.entries(at: revision)
        if past != remembered {
            differ("keys of revision \(revision)", past.map { Self.text($0) }, remembered.map { Self.text($0) })
        }
    }

    // MARK: Answers to clients

    /// Records that a write is about to be made to which no other one is equal.
    func makesOnce(_ command: KeyValueCommand) { unique.insert(command) }

    /// I19: checks a write that was reported to have no effect.
    func denied(_ command: KeyValueCommand) {
        advance()
        guard unique.contains(command) else { return }
        denied.insert(command)
        guard let place = places[command]?.first else { return }
        if case .refused? = store.applied[place]?.output { return }
        fail("I19", "a write was refused, but is committed at \(place): \(Self.text(command))")
    }

    /// I27, I16: the answer to a write is the result of this command at some index after `floor`.
    ///
    /// Invariant I27: A write returns what its command did, in log order. A read returns the keys at one moment after
    /// everything acknowledged, or at the requested revision.
    ///
    /// - Parameter isAnswer: Returns whether an output is equal to the answer.
    func answered(
        _ command: KeyValueCommand, after floor: UInt64, told: @autoclosure () -> String,
        _ isAnswer: (KeyValueOutput) -> Bool
    ) {
        advance()
        let places = places[command] ?? []
        guard let place = places.first(where: { $0 > floor && isAnswer(store.applied[$0]!.output) }) else {
            let outputs = places.map { "\($0): \(store.applied[$0]!.output)" }
            return fail(
                "I27",
                "a write returned \(told()), but its committed result is \(outputs.isEmpty ? "none: it is not committed" : outputs.joined(separator: "; ")); everything through \(floor) had been acknowledged before: \(Self.text(command))"
            )
        }
        acknowledged = max(acknowledged, place)
    }

    /// I27, I16: the answer to a read is the state at some revision from `floor` on.
    ///
    /// - Parameter isLinearizable: If false, the read may also return an older state.
    func answered(
        readAfter floor: UInt64, isLinearizable: Bool, what: @autoclosure () -> String, _ isAnswer: (UInt64) -> Bool
    ) {
        advance()
        // Skip entries that are not commands: they change nothing.
        var moment = isLinearizable ? floor : 0
        while moment <= store.last {
            if isAnswer(moment) {
                if isLinearizable { acknowledged = max(acknowledged, moment) }
                return
            }
            moment += 1
            while moment <= store.last, store.applied[moment] == nil { moment += 1 }
        }
        fail("I27", "the result of a read matches no revision from \(floor) through \(store.last): \(what())")
    }

    // MARK: Descriptions

    static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
    static func text(_ entry: KeyValue) -> String {
        "\(text(entry.key)) = \(text(entry.value)) @\(entry.revision) (from \(entry.created), \(entry.version) times\(entry.lease.map { ", lease \($0)" } ?? ""))"
    }
    static func text(_ change: KeyChange) -> String {
        "\(change.position): \(change.entry.map { text($0) } ?? "\(text(change.key)) gone")"
    }
    static func text(_ range: KeyRange) -> String { "\(text(range.from))..<\(range.upTo.map { text($0) } ?? "")" }
    static func text(_ command: KeyValueCommand) -> String {
        switch command {
        case .put(let key, let value): "put \(text(key)) \(text(value))"
        case .delete(let key): "delete \(text(key))"
        case .compareAndSwap(let key, _, let value): "swap \(text(key)) \(text(value))"
        case .transaction(let transaction):
            "transaction of \(transaction.comparisons.count), \(transaction.then.count), \(transaction.otherwise.count)"
        case .compact(let through): "compact \(through)"
        case .grant(let milliseconds): "grant \(milliseconds)"
        case .revoke(let lease): "revoke \(lease)"
        }
    }
}
