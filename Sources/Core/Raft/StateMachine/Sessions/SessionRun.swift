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

    /// The outcomes of the session entries, in order.
    private(set) var steps: [Step] = []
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

    /// - Parameter isSupported: Whether the state machine supports sessions. If not, every entry is refused.
    /// - Throws: ``RaftError/Code/corrupt`` for an entry that this version does not know.
    init(_ entries: [EntryBatch], _ table: inout SessionTable, isSupported: Bool) throws(RaftError) {
        let count = entries.reduce(0) { $0 + $1.count }
        steps.reserveCapacity(count)
        applying.reserveCapacity(count)
        for batch in entries {
            for position in 0..<batch.count {
                switch batch.kind(at: position) {
                case .blank, .configuration: continue
                case .command: outputCount += 1
                case .sessionCommand:
                    let entry = batch[position]
                    let request = try SessionRequest(decoding: entry.payload)
                    let outcome = isSupported ? decide(request, entry.id, &table) : .refused(.unsupported)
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
        switch table.decide(request, at: id) {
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
