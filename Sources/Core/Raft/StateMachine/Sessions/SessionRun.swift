/// The outcome of all session entries in a run of committed entries. It is decided before the state machine applies the
/// run.
struct SessionRun: Sendable {
    enum Outcome: Sendable, Equatable {
        /// The state machine applies the command. `output` is the position of its output.
        case applied(output: Int)
        /// An earlier entry already contained the command. If that entry is in this run, `output` is the position of
        /// its output.
        case repeated(LogID, SessionTable.Reply, output: Int?)
        case refused(SessionRefusal)
        /// An operation on a session was performed.
        case done(SessionID)
    }

    struct Step: Sendable, Equatable {
        var id: LogID
        /// Nil for an operation on a session.
        var request: SessionRequest?
        var outcome: Outcome
    }

    /// What a step with an idempotency key has besides.
    struct KeyedStep: Sendable {
        let hash: KeyHash
        /// That of all keys after the step.
        let digest: UInt64
    }

    /// The outcomes of the session entries, in order.
    private(set) var steps: [Step] = []
    /// By the index of the entry.
    private(set) var keyedSteps: [LogIndex: KeyedStep] = [:]
    /// The sessions that ended because they were silent.
    private(set) var expired: [(session: SessionID, unheardSince: LogIndex, by: LogID)] = []
    /// The number of sessions that ended to make room for others.
    private(set) var displacedCount = 0
    private(set) var repeatedCount = 0
    private(set) var refusedCount = 0
    /// Whether sessions may have begun or ended.
    private(set) var hasOperations = false
    /// The entries that the state machine must apply.
    private(set) var applying: [LogIndex] = []
    /// The encoded outputs by position, once the run is applied; nil for commands without a session. Empty if nobody
    /// needs them.
    var replies: [ArraySlice<UInt8>?] = []
    /// The size of the encoded outputs, once the run is applied.
    var replyBytes = 0
    private var outputCount = 0

    /// - Parameters:
    ///   - isSupported: Whether the state machine supports sessions. If not, every entry is refused.
    ///   - version: That of the cluster before the run.
    /// - Throws: ``RaftError/Code/corrupt`` for an entry that this version does not know.
    init(
        _ entries: [EntryBatch], _ table: inout SessionTable, _ keys: inout WriteKeys, isSupported: Bool,
        version: ClusterVersion = .newest
    ) throws(RaftError) {
        var version = version
        let count = entries.reduce(0) { $0 + $1.count }
        steps.reserveCapacity(count)
        applying.reserveCapacity(count)
        for batch in entries {
            for position in 0..<batch.count {
                switch batch.kind(at: position) {
                case .blank: continue
                case .configuration:
                    version = (try? ClusterConfiguration(decoding: batch[position].payload))?.policy.version ?? version
                case .command: outputCount += 1
                case .sessionCommand:
                    let entry = batch[position]
                    let request = try SessionRequest(decoding: entry.payload)
                    let outcome: Outcome
                    if !isSupported {
                        outcome = .refused(.unsupported)
                    } else if !KeyHeader.begins(entry.payload) {
                        outcome = decide(request, entry.id, &table)
                    } else if version >= .writeKeys, let key = try KeyHeader(of: entry.payload) {
                        outcome = decide(request, with: key, entry.id, &table, &keys)
                    } else {
                        // As on a member of 0.8.0, which takes the key's mark for a session.
                        outcome = .refused(.expired)
                    }
                    add(Step(id: entry.id, request: request, outcome: outcome))
                case .session:
                    hasOperations = true
                    let entry = batch[position]
                    let order: SessionOperation
                    do { order = try SessionOperation(decoding: entry.payload) } catch {
                        throw RaftError(error.code, "entry \(entry.id): \(error.message)")
                    }
                    let outcome = isSupported ? obey(order, entry.id, &table) : .refused(.unsupported)
                    add(Step(id: entry.id, request: nil, outcome: outcome))
                }
            }
        }
    }

    /// The position of the first output of a session command after this entry; nil if there is none.
    func firstOutput(after index: LogIndex) -> Int? {
        for step in steps where step.id.index > index {
            if case .applied(let output) = step.outcome { return output }
        }
        return nil
    }

    private mutating func add(_ step: Step) {
        switch step.outcome {
        case .applied: applying.append(step.id.index)
        case .repeated: repeatedCount += 1
        case .refused: refusedCount += 1
        case .done: break
        }
        steps.append(step)
    }

    private mutating func decide(_ request: SessionRequest, _ id: LogID, _ table: inout SessionTable) -> Outcome {
        outcome(of: table.decide(request, at: id))
    }

    /// A command that its key answers uses up no number of its session, because the key answers its retries too.
    @inline(never)
    private mutating func decide(
        _ request: SessionRequest, with key: KeyHeader, _ id: LogID, _ table: inout SessionTable,
        _ keys: inout WriteKeys
    ) -> Outcome {
        var decision = keys.decide(key)
        switch decision {
        case .apply:
            decision = table.decide(request, at: id)
            if decision == .apply { keys.reserve(key, at: id) }
        case .refuse where table.remembers(request):
            // A retry of a command that was applied must not hear that nothing happened.
            decision = table.decide(request, at: id)
        case .refuse, .repeated:
            _ = table.keepAlive(request.session, lowestUnanswered: request.lowestUnanswered, at: id.index)
        }
        keyedSteps[id.index] = KeyedStep(hash: key.hash, digest: keys.digest)
        return outcome(of: decision)
    }

    private mutating func outcome(of decision: SessionTable.Decision) -> Outcome {
        switch decision {
        case .apply:
            outputCount += 1
            return .applied(output: outputCount - 1)
        case .repeated(let first, .pending):
            let place = steps.last { $0.id == first }.flatMap { step in
                if case .applied(let output) = step.outcome { output } else { nil }
            }
            return .repeated(first, .pending, output: place)
        case .repeated(let first, let reply): return .repeated(first, reply, output: nil)
        case .refuse(let refusal): return .refused(refusal)
        }
    }

    private mutating func obey(_ order: SessionOperation, _ id: LogID, _ table: inout SessionTable) -> Outcome {
        switch order {
        case .register(let limits):
            displacedCount += table.register(limits, at: id.index).count
            return .done(SessionID(id.index.rawValue))
        case .keepAlive(let session, let lowest):
            let isThere = table.keepAlive(session, lowestUnanswered: lowest, at: id.index)
            return isThere ? .done(session) : .refused(.expired)
        case .close(let session):
            table.remove(session)
            return .done(session)
        case .expire(let session, let index):
            if table.expire(session, unheardSince: index) { expired.append((session, index, id)) }
            return .done(session)
        }
    }
}
