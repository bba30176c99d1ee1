/// The replicated table of client sessions. It is part of the replicated state, next to the state machine (dissertation
/// §6.3).
///
/// Every node handles the same entries in the same order, so all nodes have the same table. A run of entries is handled
/// in two steps: first `decide` for each command, in order; then, once the state machine has applied the run, `record`
/// for each reply, in the same order.
///
/// It makes no difference how the log is divided into runs. A decision never depends on the bytes of a reply. A reply
/// can only displace those with the lowest numbers of its own session, and an acknowledgement in between would have
/// removed these first, too.
///
/// Invariant: a number is applied at most once. It is remembered until the client acknowledges the reply, and refused
/// afterwards.
struct SessionTable: Sendable, Equatable {
    enum Reply: Sendable, Equatable {
        /// The state machine has not replied yet. This never occurs between two runs.
        case pending
        /// It may share its memory with its neighbours; see ``ReplyBuffer``.
        case kept(ArraySlice<UInt8>)
        /// The command was applied, but its reply was too large to keep.
        case dropped
    }

    struct Record: Sendable, Equatable {
        var sequence: UInt64
        /// The entry that was applied for this command.
        var id: LogID
        var reply: Reply
    }

    struct Session: Sendable, Equatable {
        var lastActive: LogIndex
        /// All replies below this number are acknowledged.
        var lowest: UInt64 = 1
        var maximumReplies: Int
        var maximumReplyBytes: Int
        /// The remembered commands, ordered by number.
        var records: [Record] = []
        var replyBytes = 0
        var owner: String?

        /// Returns the position of this number, or the position at which to insert it.
        func position(of sequence: UInt64) -> Int {
            // Most numbers arrive in order and without gaps.
            guard !records.isEmpty, sequence <= records[records.count - 1].sequence else { return records.count }
            let guess = Int(clamping: sequence &- records[0].sequence)
            if guess < records.count, records[guess].sequence == sequence { return guess }
            var low = 0
            var high = records.count
            while low < high {
                let middle = (low + high) / 2
                if records[middle].sequence < sequence { low = middle + 1 } else { high = middle }
            }
            return low
        }

        /// Forgets the replies below `lowest`. Returns their number and their size.
        fileprivate mutating func acknowledge(below lowest: UInt64) -> (count: Int, bytes: Int) {
            guard lowest > self.lowest else { return (0, 0) }
            self.lowest = lowest
            let count = position(of: lowest)
            guard count > 0 else { return (0, 0) }
            var bytes = 0
            for at in 0..<count {
                if case .kept(let reply) = records[at].reply { bytes += reply.count }
            }
            records.removeFirst(count)
            replyBytes -= bytes
            return (count, bytes)
        }

        fileprivate mutating func decide(_ sequence: UInt64, at id: LogID) -> Decision {
            guard sequence >= lowest else { return .refuse(.acknowledged(below: lowest)) }
            let position = position(of: sequence)
            if position < records.count, records[position].sequence == sequence {
                let record = records[position]
                return .repeated(record.id, record.reply)
            }
            guard records.count < maximumReplies else { return .refuse(.full(maximumReplies)) }
            records.insert(Record(sequence: sequence, id: id, reply: .pending), at: position)
            return .apply
        }

        /// Returns the numbers whose replies were dropped to make room; nil if this reply is not awaited.
        ///
        /// - Parameter total: the size of the replies of all sessions, which changes with this one's.
        fileprivate mutating func keep(_ reply: ArraySlice<UInt8>, of sequence: UInt64, total: inout Int) -> [UInt64]? {
            total -= replyBytes
            defer { total += replyBytes }
            let position = position(of: sequence)
            guard position < records.count, records[position].sequence == sequence,
                case .pending = records[position].reply
            else { return nil }
            records[position].reply = .kept(reply)
            replyBytes += reply.count
            var dropped: [UInt64] = []
            var at = 0
            while replyBytes > maximumReplyBytes, at < records.count {
                if case .kept(let bytes) = records[at].reply, !bytes.isEmpty {
                    records[at].reply = .dropped
                    replyBytes -= bytes.count
                    dropped.append(records[at].sequence)
                }
                at += 1
            }
            return dropped
        }
    }

    /// What to do with a command.
    enum Decision: Sendable, Equatable {
        case apply
        /// The command was already applied, by this entry.
        case repeated(LogID, Reply)
        case refuse(SessionRefusal)
    }

    /// Never iterated where the order matters.
    private(set) var sessions: [SessionID: Session] = [:]
    /// The owner of each session; empty for one that was registered without.
    private(set) var owners: [SessionID: String] = [:]
    private(set) var replyCount = 0
    private(set) var replyBytes = 0
    /// Whether to collect changes, for a state machine that stores the table in its own files.
    var keepsChanges = false
    private var changed: [SessionRecord.Key] = []
    /// The session whose own row was last added to `changed`. Each command of a batch changes it again.
    private var lastChanged: SessionID?
    /// The sessions as they were when the table was last sorted, the most recently active one first.
    ///
    /// Invariant: a session that is missing here, or was active since, is more recent than all that are unchanged.
    private var evictionOrder: [(id: SessionID, lastActive: LogIndex)] = []
    /// The session that was looked up last, because the commands of a batch follow each other. Nil after a session was
    /// added or removed, which moves others.
    private var lastFound: (id: SessionID, place: Place)?

    /// Changes a session where it is. A copy of one that is changed would copy all its records.
    private typealias Place = [SessionID: Session].Index

    init() {}

    static func == (a: SessionTable, b: SessionTable) -> Bool { a.sessions == b.sessions }

    var count: Int { sessions.count }
    var isEmpty: Bool { sessions.isEmpty }
    /// The sessions, ordered by id.
    var summaries: [SessionSummary] {
        sessions.sorted { $0.key < $1.key }.map { id, session in
            SessionSummary(
                id: id, lastActive: session.lastActive, lowestUnanswered: session.lowest,
                replyCount: session.records.count, replyBytes: session.replyBytes)
        }
    }

    private mutating func note(_ id: SessionID, _ sequence: UInt64? = nil) {
        guard keepsChanges else { return }
        if sequence == nil {
            guard id != lastChanged else { return }
            lastChanged = id
        }
        changed.append(.init(session: id, sequence: sequence))
    }

    private mutating func place(of id: SessionID) -> Place? {
        if lastFound?.id != id { lastFound = sessions.index(forKey: id).map { (id, $0) } }
        return lastFound?.place
    }

    // MARK: Sessions

    /// Registers a session. Returns the sessions that ended to make room for it.
    mutating func register(_ limits: SessionLimits, at index: LogIndex) -> [SessionID] {
        var ended = limits.owner.map { makeRoom(for: $0, among: max(1, Int(limits.sessions))) } ?? []
        while sessions.count >= max(1, Int(limits.sessions)), let oldest = takeLeastRecent() {
            remove(oldest)
            ended.append(oldest)
        }
        let id = SessionID(index.rawValue)
        insert(
            Session(
                lastActive: index, maximumReplies: max(1, Int(limits.replies)),
                maximumReplyBytes: Int(limits.replyBytes), owner: limits.owner?.name), id)
        note(id)
        return ended
    }

    /// Ends sessions of the owner above its own limit. In a full table, ends those of the user who has the most, so that
    /// one user cannot displace the few of another. Sessions without an owner go first.
    private mutating func makeRoom(for owner: SessionOwner, among maximumCount: Int) -> [SessionID] {
        var ended: [SessionID] = []
        let ownCount = max(1, Int(owner.maximumCount))
        guard sessions.count >= min(ownCount, maximumCount) else { return [] }
        if sessions.count >= ownCount {
            let own = owners.filter { $0.value == owner.name }.keys.map { (sessions[$0]?.lastActive ?? 0, $0) }
            for (_, id) in own.sorted(by: <).dropLast(ownCount - 1) {
                remove(id)
                ended.append(id)
            }
        }
        while sessions.count >= maximumCount {
            var counts = [owner.name: 1]
            for name in owners.values { counts[name, default: 0] += 1 }
            let ranks = sessions.lazy.map { [counts] id, session -> (Int, LogIndex, SessionID) in
                (session.owner.map { -counts[$0, default: 0] } ?? .min, session.lastActive, id)
            }
            guard let (_, _, id) = ranks.min(by: <) else { break }
            remove(id)
            ended.append(id)
        }
        return ended
    }

    /// Returns the session that has been inactive for the longest time. The caller removes it.
    private mutating func takeLeastRecent() -> SessionID? {
        while let (id, lastActive) = evictionOrder.popLast() {
            if sessions[id]?.lastActive == lastActive { return id }
        }
        evictionOrder = sessions.map { (id: $0.key, lastActive: $0.value.lastActive) }
        evictionOrder.sort { $0.lastActive > $1.lastActive }
        return evictionOrder.popLast()?.id
    }

    mutating func insert(_ session: Session, _ id: SessionID) {
        if let newest = evictionOrder.first, session.lastActive < newest.lastActive { evictionOrder = [] }
        lastFound = nil
        sessions[id] = session
        owners[id] = session.owner ?? ""
        replyCount += session.records.count
        replyBytes += session.replyBytes
    }

    /// Keeps a session alive. Returns false if there is no such session.
    mutating func keepAlive(_ id: SessionID, lowestUnanswered: UInt64, at index: LogIndex) -> Bool {
        guard let place = place(of: id) else { return false }
        touch(id, place, lowestUnanswered, at: index)
        return true
    }

    /// Ends a session unless an entry after `index` refers to it. Returns whether the session ended.
    mutating func expire(_ id: SessionID, unheardSince index: LogIndex) -> Bool {
        guard let session = sessions[id] else { return false }
        guard session.lastActive <= index else { return false }
        remove(id)
        return true
    }

    mutating func remove(_ id: SessionID) {
        lastFound = nil
        guard let session = sessions.removeValue(forKey: id) else { return }
        owners[id] = nil
        replyCount -= session.records.count
        replyBytes -= session.replyBytes
        note(id)
        for record in session.records { note(id, record.sequence) }
    }

    private mutating func touch(_ id: SessionID, _ place: Place, _ lowest: UInt64, at index: LogIndex) {
        sessions.values[place].lastActive = index
        note(id)
        if keepsChanges {
            for record in sessions.values[place].records.prefix(while: { $0.sequence < lowest }) {
                note(id, record.sequence)
            }
        }
        let forgotten = sessions.values[place].acknowledge(below: lowest)
        replyBytes -= forgotten.bytes
        replyCount -= forgotten.count
    }

    // MARK: Commands

    func remembers(_ request: SessionRequest) -> Bool {
        guard let session = sessions[request.session] else { return false }
        let position = session.position(of: request.sequence)
        return position < session.records.count && session.records[position].sequence == request.sequence
    }

    mutating func decide(_ request: SessionRequest, at id: LogID) -> Decision {
        guard let place = place(of: request.session) else { return .refuse(.expired) }
        touch(request.session, place, request.lowestUnanswered, at: id.index)
        let decision = sessions.values[place].decide(request.sequence, at: id)
        guard case .apply = decision else { return decision }
        replyCount += 1
        note(request.session, request.sequence)
        return .apply
    }

    /// Stores the reply to a command that the state machine has applied. Returns how many replies were dropped for it.
    mutating func record(_ reply: ArraySlice<UInt8>, of sequence: UInt64, in id: SessionID) -> Int {
        // The session may have ended, or the reply been acknowledged, by a later entry of the same run.
        guard let place = place(of: id) else { return 0 }
        guard let dropped = sessions.values[place].keep(reply, of: sequence, total: &replyBytes) else { return 0 }
        note(id, sequence)
        for sequence in dropped { note(id, sequence) }
        return dropped.count
    }

    // MARK: Changes

    /// Returns the changes since the last call, for a state machine that stores the table with its own state.
    mutating func takeChanges() -> [SessionRecord] {
        guard !changed.isEmpty else { return [] }
        changed.sort()
        var records: [SessionRecord] = []
        records.reserveCapacity(changed.count)
        for (position, key) in changed.enumerated() where position == 0 || changed[position - 1] != key {
            records.append(SessionRecord(key: key, value: value(of: key)))
        }
        changed.removeAll(keepingCapacity: true)
        lastChanged = nil
        return records
    }
}

/// The reason why a session command was not applied.
enum SessionRefusal: Sendable, Equatable {
    case expired
    case acknowledged(below: UInt64)
    case full(Int)
    /// The state machine does not support sessions.
    case unsupported
    /// The command was already applied, but its reply is no longer available.
    case dropped(LogID)

    func error(_ request: SessionRequest) -> RaftError {
        let name = "session \(request.session)"
        switch self {
        case .expired:
            return RaftError(
                .sessionExpired,
                "\(name) has expired, was closed, or never existed. Command \(request.sequence) was not applied by this attempt, but an earlier attempt may have been. Register a new session",
                outcome: .unknown)
        case .acknowledged(let lowest):
            return RaftError(
                .replyDropped,
                "command \(request.sequence) of \(name) is not applied again: its client has acknowledged every reply below \(lowest)",
                outcome: .unknown)
        case .full(let count):
            return RaftError(
                .overloaded,
                "command \(request.sequence) was not applied: \(name) already has \(count) unacknowledged replies, the maximum (maximumSessionReplies). Acknowledge replies first"
            )
        case .unsupported:
            return RaftError(
                .invalidConfiguration,
                "this state machine does not support sessions; its `sessions` must not be .none"
            )
        case .dropped(let id):
            return RaftError(
                .replyDropped,
                "command \(request.sequence) of \(name) was applied by entry \(id), but its reply was too large to keep (maximumSessionReplyBytes, maximumSharedReplyBytes). It is not applied again",
                outcome: .unknown)
        }
    }
}
