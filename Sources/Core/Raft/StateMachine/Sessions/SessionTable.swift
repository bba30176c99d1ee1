/// The replicated table of client sessions. It is part of the replicated state, next to the state machine (dissertation
/// §6.3).
///
/// Every node handles the same entries in the same order, so all nodes have the same table. A run of entries is handled
/// in two steps: first `decide` for each command, in order; then, once the state machine has applied the run, `record`
/// for each reply, in the same order.
///
/// It makes no difference how the log is divided into runs. A decision never depends on the bytes of a reply. Which replies
/// a new one displaces depends on those that earlier entries have freed. So the first step only notes what its entries free,
/// and the second frees it in log order: see ``beginRun()``.
///
/// Invariant: a number is applied at most once. It is remembered until the client acknowledges the reply, and refused
/// afterwards.
struct SessionTable: Sendable, Equatable {
    // Members must drop the same replies, so these two can change only with the cluster version.

    /// What a session keeps beyond this is *borrowed*. Only a session that borrows can lose a reply to another.
    static let ownBytes = 64 << 10
    /// The sessions together may borrow as much as one may, and at least this.
    static let leastSharedBytes = 8 << 20

    enum Reply: Sendable, Equatable {
        /// The state machine has not replied yet. This never occurs between two runs.
        case pending
        /// It may share its memory with its neighbours; see ``ReplyBuffer``.
        case kept(ArraySlice<UInt8>)
        /// The command was applied, but there was no room to keep its reply.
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
        /// The remembered commands, ordered by number. Within a run, some may be below `lowest`.
        var records: [Record] = []
        var replyBytes = 0
        var owner: String?

        var borrowedBytes: Int { max(0, replyBytes - SessionTable.ownBytes) }

        /// Whether such a reply would neither be borrowed nor displace another.
        fileprivate func hasOwnRoom(forBytes count: Int) -> Bool {
            replyBytes + count <= min(maximumReplyBytes, SessionTable.ownBytes)
        }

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

        fileprivate mutating func forgetReplies(below lowest: UInt64) {
            let count = position(of: lowest)
            guard count > 0 else { return }
            for at in 0..<count {
                if case .kept(let reply) = records[at].reply { replyBytes -= reply.count }
            }
            // A long run of one session must not leave it with room for thousands of records.
            if records.capacity > 512, records.count - count < records.capacity / 4 {
                records = Array(records[count...])
            } else {
                records.removeFirst(count)
            }
        }

        /// Returns false if the record has no bytes to free.
        fileprivate mutating func dropReply(at position: Int) -> Bool {
            guard case .kept(let bytes) = records[position].reply, !bytes.isEmpty else { return false }
            records[position].reply = .dropped
            replyBytes -= bytes.count
            return true
        }

        fileprivate mutating func decide(_ sequence: UInt64, at id: LogID) -> Decision {
            guard sequence >= lowest else { return .refuse(.acknowledged(below: lowest)) }
            let position = position(of: sequence)
            if position < records.count, records[position].sequence == sequence {
                let record = records[position]
                return .repeated(record.id, record.reply)
            }
            if records.count >= maximumReplies, records.count - self.position(of: lowest) >= maximumReplies {
                return .refuse(.full(maximumReplies))
            }
            records.insert(Record(sequence: sequence, id: id, reply: .pending), at: position)
            return .apply
        }

        /// Returns the numbers whose replies were dropped to make room; nil if this reply is not awaited.
        fileprivate mutating func keep(_ reply: ArraySlice<UInt8>, of sequence: UInt64) -> [UInt64]? {
            let position = position(of: sequence)
            guard position < records.count, records[position].sequence == sequence,
                case .pending = records[position].reply
            else { return nil }
            records[position].reply = .kept(reply)
            replyBytes += reply.count
            var dropped: [UInt64] = []
            var at = 0
            while replyBytes > maximumReplyBytes, at < records.count {
                if dropReply(at: at) { dropped.append(records[at].sequence) }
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

    /// Replies that an entry has freed.
    private struct Release {
        let session: SessionID
        /// The replies below this number; nil for all, because the session has ended.
        let lowest: UInt64?
        /// How many commands of the run are applied before it.
        let commandCount: Int
    }

    /// What lies between the two steps of a run.
    private struct OpenRun {
        var isOpen = false
        var decidedCount = 0
        var recordedCount = 0
        /// In log order. The first `releasedCount` are done.
        var releases: [Release] = []
        var releasedCount = 0
        /// The sessions that have ended, until their release.
        var ended: [SessionID: Session] = [:]
    }

    /// Never iterated where the order matters.
    private(set) var sessions: [SessionID: Session] = [:]
    /// The owner of each session; empty for one that was registered without.
    private(set) var owners: [SessionID: String] = [:]
    private(set) var replyCount = 0
    private(set) var replyBytes = 0
    private(set) var borrowedBytes = 0
    private var run = OpenRun()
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

    /// Changes the replies of a session, which may have ended in the open run, and keeps the sums right.
    private mutating func changeReplies(of id: SessionID, _ change: (inout Session) -> Void) {
        var added = (count: 0, bytes: 0, borrowed: 0)
        func measure(_ session: inout Session) {
            let before = (count: session.records.count, bytes: session.replyBytes, borrowed: session.borrowedBytes)
            change(&session)
            added.count = session.records.count - before.count
            added.bytes = session.replyBytes - before.bytes
            added.borrowed = session.borrowedBytes - before.borrowed
        }
        if let place = place(of: id) {
            measure(&sessions.values[place])
        } else if let place = run.ended.index(forKey: id) {
            measure(&run.ended.values[place])
        }
        replyCount += added.count
        replyBytes += added.bytes
        borrowedBytes += added.borrowed
    }

    // MARK: Runs

    /// Until ``endRun()``, replies are freed only when `record` reaches the entry that frees them. Call `record` once for
    /// each command that `decide` has accepted. Outside a run, replies are freed at once.
    mutating func beginRun() {
        run.isOpen = true
        run.decidedCount = 0
        run.recordedCount = 0
    }

    mutating func endRun() {
        run.isOpen = false
        guard !run.releases.isEmpty else { return }
        releaseReplies(beforeCommand: .max)
        run.releases.removeAll(keepingCapacity: run.releases.capacity <= 256)
        run.releasedCount = 0
    }

    private mutating func free(repliesOf id: SessionID, below lowest: UInt64?) {
        run.releases.append(Release(session: id, lowest: lowest, commandCount: run.decidedCount))
        if !run.isOpen { endRun() }
    }

    /// - Parameter position: of a command among those that the run applies.
    private mutating func releaseReplies(beforeCommand position: Int) {
        let start = run.releasedCount
        while run.releasedCount < run.releases.count, run.releases[run.releasedCount].commandCount <= position {
            run.releasedCount += 1
        }
        // The last release of a session includes its earlier ones, so its records move only once.
        for at in (start..<run.releasedCount).reversed() {
            let release = run.releases[at]
            if let lowest = release.lowest {
                if keepsChanges { noteReplies(of: release.session, below: lowest) }
                changeReplies(of: release.session) { $0.forgetReplies(below: lowest) }
            } else if let session = run.ended.removeValue(forKey: release.session) {
                replyCount -= session.records.count
                replyBytes -= session.replyBytes
                borrowedBytes -= session.borrowedBytes
            }
        }
    }

    private mutating func noteReplies(of id: SessionID, below lowest: UInt64) {
        guard let place = place(of: id) else { return }
        for record in sessions.values[place].records.prefix(while: { $0.sequence < lowest }) {
            note(id, record.sequence)
        }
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
        borrowedBytes += session.borrowedBytes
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
        note(id)
        for record in session.records { note(id, record.sequence) }
        run.ended[id] = session
        free(repliesOf: id, below: nil)
    }

    private mutating func touch(_ id: SessionID, _ place: Place, _ lowest: UInt64, at index: LogIndex) {
        sessions.values[place].lastActive = index
        note(id)
        guard lowest > sessions.values[place].lowest else { return }
        sessions.values[place].lowest = lowest
        free(repliesOf: id, below: lowest)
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
        run.decidedCount += 1
        note(request.session, request.sequence)
        return .apply
    }

    /// Stores the reply to a command that the state machine has applied. Returns how many replies were dropped for it.
    ///
    /// - Parameter limitsSum: whether the command's entry is at ``ClusterVersion/limitedReplies``.
    mutating func record(
        _ reply: ArraySlice<UInt8>, of sequence: UInt64, in id: SessionID, limitsSum: Bool = false
    ) -> Int {
        defer { run.recordedCount += 1 }
        // A release could only add to this room, so it can wait.
        if let place = place(of: id), sessions.values[place].hasOwnRoom(forBytes: reply.count) {
            guard sessions.values[place].keep(reply, of: sequence) != nil else { return 0 }
            replyBytes += reply.count
            note(id, sequence)
            return 0
        }

        releaseReplies(beforeCommand: run.recordedCount)
        var dropped: [UInt64]?
        var sharedBytes = Int.max
        changeReplies(of: id) { session in
            dropped = session.keep(reply, of: sequence)
            guard limitsSum, session.borrowedBytes > 0 else { return }
            sharedBytes = max(session.maximumReplyBytes - Self.ownBytes, Self.leastSharedBytes)
        }
        guard let dropped else { return 0 }
        note(id, sequence)
        for sequence in dropped { note(id, sequence) }
        guard borrowedBytes > sharedBytes else { return dropped.count }
        // The margin spares the next replies another search.
        return dropped.count + dropBorrowedReplies(downTo: sharedBytes - sharedBytes / 16)
    }

    /// Drops the oldest replies of the sessions that borrow. Returns their number.
    private mutating func dropBorrowedReplies(downTo limit: Int) -> Int {
        var candidates: [(entry: LogIndex, session: SessionID, position: Int)] = []
        for (id, session) in [sessions, run.ended].joined() where session.borrowedBytes > 0 {
            for (position, record) in session.records.enumerated() {
                if case .kept = record.reply { candidates.append((record.id.index, id, position)) }
            }
        }
        candidates.sort { $0.entry < $1.entry }

        var droppedCount = 0
        for (_, id, position) in candidates where borrowedBytes > limit {
            var dropped: UInt64?
            changeReplies(of: id) { session in
                guard session.borrowedBytes > 0, session.dropReply(at: position) else { return }
                dropped = session.records[position].sequence
            }
            guard let dropped else { continue }
            note(id, dropped)
            droppedCount += 1
        }
        return droppedCount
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
    case keyReused
    case keysFull(Int)
    case keyWithoutTime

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
        case .keyReused: return RaftError(.keyReused, "the key was used for another command; use a new key")
        case .keysFull(let count):
            return RaftError(
                .noMemory,
                "the cluster has \(count) idempotency keys, and no memory for a new one; add memory, wait until keys expire, or shorten keyLifetime"
            )
        case .keyWithoutTime:
            return RaftError(.overloaded, "the leader does not know the clocks of a quorum yet; try again soon")
        case .dropped(let id):
            return RaftError(
                .replyDropped,
                "command \(request.sequence) of \(name) was applied by entry \(id), but its reply was too large to keep (maximumSessionReplyBytes, maximumSharedReplyBytes). It is not applied again",
                outcome: .unknown)
        }
    }
}
