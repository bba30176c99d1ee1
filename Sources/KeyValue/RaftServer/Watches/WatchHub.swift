internal import DequeModule
internal import NIOCore
internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport
internal import Synchronization

/// Serves all watches of one node.
///
/// It receives the changes of every batch of commands as it is applied, and sends them immediately to the watches that
/// keep up. For a watch that lags, it reads the history instead, one page at a time and only as fast as the watch
/// accepts it. So a slow watch costs the node only the bytes in flight, and does not delay others.
///
/// Events and pages come from the thread that applies commands, and pass through one ``WatchInbox``, which keeps them in
/// order. Everything that grows with the number of watches happens behind it. Messages are sent outside the lock, because
/// connections take it, too.
final class WatchHub: Sendable {
    static let tick = Duration.seconds(5)
    /// A watch is ended if data waits for it and it has accepted nothing for this many ticks in a row.
    static let maximumIdleTicks = 6
    /// Watches are ended if this node has known no leader for this many ticks in a row, or was removed from the cluster,
    /// so that clients try another node. Those of etcd's clients stay: their connections decide.
    static let maximumLeaderlessTicks = 2
    /// The most reads of the history that wait for the state machine at a time. Commands wait behind them.
    static let maximumReadCount = 8
    private static let noLeader = RPCStatus(.unavailable, "this node knows no leader; try another node")

    private let state = Locked(WatchHubState())
    /// All live watches, and some that have fallen behind. Its lock is taken before that of `state`.
    private let index = Locked(WatchIndex<Watcher>())
    /// Whether there is any watch. Without one, events are dropped at once.
    private let hasWatchers = Atomic(false)
    private let inbox: WatchInbox
    private let waitingForMemory = WatchMemoryQueue()
    private let node: RaftNode<KeyValueMachine>
    private let published: PublishedState
    private let audit: AuditLog?
    private let maximumCount: Int
    /// A watch gets another message only while at most this many bytes sent to it are unacknowledged.
    let windowBytes: UInt64
    /// The approximate maximum size of one message.
    private let pageBytes: Int

    /// - Parameter eventLoop: sends the messages; nil for the thread that applies commands.
    init(
        node: RaftNode<KeyValueMachine>, _ published: PublishedState, _ audit: AuditLog?, maximumCount: Int,
        windowBytes: UInt64, pageBytes: Int,
        on eventLoop: (any EventLoop)?
    ) {
        inbox = WatchInbox(on: eventLoop)
        self.node = node
        self.published = published
        self.audit = audit
        self.maximumCount = maximumCount
        self.windowBytes = windowBytes
        self.pageBytes = pageBytes
    }

    /// Runs work after all earlier events.
    private func inOrder(_ work: @escaping @Sendable () -> Void) { inbox.perform(work) { [self] in process($0) } }

    /// Sends a message that ends at `position`. Called in order.
    ///
    /// - Returns: false if the stream accepts no more messages.
    @discardableResult
    private func send(_ message: [UInt8], through position: ChangePosition, to watcher: Watcher) -> Bool {
        state.withLock { _ in
            watcher.work.sentBytes += UInt64(message.count)
            watcher.work.position = position
        }
        if watcher.stream.send(message) { return true }
        state.withLock { _ in watcher.work.phase = .behind(isRead: false) }
        return false
    }

    /// Lets a watch get changes as they are applied. Called in order.
    private func makeLive(_ watcher: Watcher, applied: UInt64) {
        index.withLock { index in
            let isKnown = state.withLock { state in
                watcher.work.phase = .live
                // Not the position of the watch: another node may have sent it changes that are not applied here yet.
                state.through = max(state.through, applied)
                return state.contains(watcher)
            }
            if isKnown { index.insert(watcher, watcher.range, number: watcher.number) }
        }
    }

    // MARK: Opening and ending

    /// - Parameter observer: see ``Watcher/observer``.
    func offer(_ table: inout ServiceTable, observer: (any EtcdWatchObserver)? = nil) {
        table.registerStream(ClientMethods.watch) { [self] in accept($0, observer) }
        table.registerStream(ClientMethods.watchWithOptions) { [self] in accept($0, observer) }
    }

    private func accept(_ stream: RPCStream, _ observer: (any EtcdWatchObserver)?) -> Watcher {
        let rights = published.needsCallers ? published.policy.rights(of: stream.principal.name) : nil
        node.commitWaiters.beginWait()
        let (watcher, refusal) = state.withLock { state -> (Watcher, RPCStatus?) in
            let watcher = Watcher(stream, self, number: state.nextNumber(), observer: observer)
            if let refusal = state.refusal(of: rights, maximumCount: maximumCount) { return (watcher, refusal) }
            state.add(watcher)
            hasWatchers.store(true, ordering: .sequentiallyConsistent)
            return (watcher, nil)
        }
        if let refusal {
            node.commitWaiters.endWait()
            stream.end(refusal)
        }
        return watcher
    }

    var userCounts: [String: Int] { state.withLock { $0.userCounts } }

    func remove(_ watcher: Watcher) {
        let range = state.withLock { state -> KeyRange? in
            guard state.remove(watcher) else { return nil }
            node.commitWaiters.endWait()
            if state.watchers.isEmpty { hasWatchers.store(false, ordering: .sequentiallyConsistent) }
            return watcher.range
        }
        guard let range else { return }
        inOrder { [self] in index.withLock { $0.remove(range, number: watcher.number) } }
    }

    private func end(_ watcher: Watcher, _ status: RPCStatus) {
        remove(watcher)
        watcher.stream.end(status)
    }

    private func end(_ watcher: Watcher, reading error: any Error) {
        if let denied = error as? AccessDenied { audit?.recordRefusal(of: watcher.stream.principal, denied.reason) }
        end(watcher, RPCStatus(RaftError(reading: error)))
    }

    /// Ends the watches that the permissions no longer allow. Called before the event of the batch that has changed them.
    func checkPermissions() {
        inOrder { [self, policy = published.policy] in
            // A watch that has not read yet is checked when it does, perhaps with newer rules than these.
            for watcher in state.withLock({ $0.all.filter { $0.work.sentBytes > 0 } }) {
                do { try watcher.check(policy) } catch { end(watcher, reading: error) }
            }
        }
    }

    /// Ends all watches, and refuses new ones.
    func stop() {
        let watchers = state.withLock { state in
            state.isStopped = true
            return state.all
        }
        for watcher in watchers { end(watcher, RPCStatus(.unavailable, "the server is stopping")) }
    }

    // MARK: Messages from clients

    func received(_ message: [UInt8], from watcher: Watcher) {
        let isFirst = state.withLock { _ in watcher.work.phase == .silent && watcher.work.sentBytes == 0 }
        do throws(RPCStatus) {
            if isFirst {
                try begin(watcher, try WatchRequest(decoding: message))
            } else {
                let progress = try WatchProgress(decoding: message)
                try took(watcher, progress.takenBytes)
                if progress.wantsPosition { report(to: watcher) }
            }
        } catch {
            end(watcher, error)
        }
    }

    /// Why no watch may begin now. A watch reads the state without asking a leader.
    var refusal: RPCStatus? { node.gate.refusal(of: .local).map { RPCStatus($0) } }

    private func begin(_ watcher: Watcher, _ request: WatchRequest) throws(RPCStatus) {
        if let refusal { throw refusal }
        // Otherwise a client near several nodes without a leader would go from one of them to the next for ever.
        guard watcher.observer != nil || state.withLock({ $0.leaderlessTicks }) < Self.maximumLeaderlessTicks else {
            throw Self.noLeader
        }
        try request.checkGeneration(current: published.current)
        let isKnown = state.withLock { state in
            guard state.contains(watcher) else { return false }
            watcher.range = request.range
            watcher.options = request.options
            watcher.work.phase = .behind(isRead: true)
            watcher.work.position = request.position ?? ChangePosition(revision: 0, ordinal: 0)
            return true
        }
        guard isKnown else { return }
        guard request.position == nil else { return read(watcher) }
        // Start with new changes only: after everything that any node acknowledged before this request. Etcd can do without
        // a leader, and starts with what the node has.
        start(watcher, watcher.observer != nil && node.withStatus { $0.leader == nil } ? .local : .linearizable)
    }

    private func start(_ watcher: Watcher, _ consistency: ReadConsistency) {
        node.read(consistency, timeout: .seconds(5)) { [self] machine in
            try watcher.check(machine.published.policy)
            let end = ChangePosition(revision: machine.current)
            inOrder { [self] in
                makeLive(watcher, applied: end.revision)
                send(WatchPart().message(end), through: end, to: watcher)
            }
        } completion: { [self] result in
            if case .failure = result, watcher.observer != nil, consistency != .local { return start(watcher, .local) }
            finish(result, watcher)
        }
    }

    /// Sends a live watch its position. A watch that lags gets it when it has caught up.
    private func report(to watcher: Watcher) {
        let isFirst = state.withLock { state in
            guard !watcher.work.wantsPosition else { return false }
            watcher.work.wantsPosition = true
            state.reporting.append(watcher)
            return state.reporting.count == 1
        }
        guard isFirst else { return }
        node.read(.local) { [self] machine in
            let end = ChangePosition(revision: machine.current)
            let watchers = takeReporting()
            inOrder { [self] in
                for watcher in watchers {
                    let work = state.withLock { _ in watcher.work }
                    let position = max(end, work.position)
                    if work.phase == .live { send(WatchPart().message(position), through: position, to: watcher) }
                }
            }
        } completion: { [self] result in
            if case .failure = result { _ = takeReporting() }
        }
    }

    private func takeReporting() -> [Watcher] {
        state.withLock { state in
            defer { state.reporting = [] }
            for watcher in state.reporting { watcher.work.wantsPosition = false }
            return state.reporting
        }
    }

    private func took(_ watcher: Watcher, _ byteCount: UInt64) throws(RPCStatus) {
        try state.withLock { _ throws(RPCStatus) in
            guard byteCount >= watcher.work.takenBytes, byteCount <= watcher.work.sentBytes else {
                throw RPCStatus(
                    .invalidArgument,
                    "the client acknowledged \(byteCount) bytes of a watch that was sent \(watcher.work.sentBytes) bytes"
                )
            }
            watcher.work.takenBytes = byteCount
            watcher.work.idleTicks = 0
        }
        wake(watcher)
    }

    // MARK: Lagging watches

    /// Lets a lagging watch continue, if it was waiting for its reader and may be sent more.
    private func wake(_ watcher: Watcher) {
        let isReady = state.withLock { _ in
            guard watcher.work.phase == .behind(isRead: false), watcher.mayTake else { return false }
            watcher.work.phase = .behind(isRead: true)
            return true
        }
        if isReady { read(watcher) }
    }

    /// Sends the next page of the history when it is this watch's turn. There is one such read per watch.
    private func read(_ watcher: Watcher) {
        state.withLock { $0.lagging.append(watcher) }
        inOrder { [self] in beginReads() }
    }

    private func beginReads() {
        while let watcher = nextReader() {
            if !watcher.hasRoom {
                state.withLock { _ in watcher.work.phase = .behind(isRead: false) }
                // The reader may have reported in between, when the watch was not waiting yet.
                if watcher.hasRoom { wake(watcher) }
            } else if !waitsForMemory(watcher) {
                readPage(watcher)
            }
        }
    }

    private func nextReader() -> Watcher? {
        state.withLock { state in
            while state.readCount < Self.maximumReadCount, let watcher = state.lagging.popFirst() {
                if state.contains(watcher) { return watcher }
            }
            return nil
        }
    }

    /// - Returns: false if there is room for a page. Otherwise the watch reads one when there is.
    private func waitsForMemory(_ watcher: Watcher) -> Bool {
        guard let memory = watcher.memory, !memory.hasRoom else { return false }
        waitingForMemory.add(watcher, memory) { [self] watcher, turn in
            inOrder { [self] in if state.withLock({ $0.contains(watcher) }) { readPage(watcher, turn) } }
        }
        return true
    }

    private func readPage(_ watcher: Watcher, _ turn: MemoryTurn? = nil) {
        let position = state.withLock { state in
            state.readCount += 1
            return watcher.work.position
        }
        node.read(.local) { [self] machine in
            try watcher.check(machine.published.policy)
            let page = try machine.changes(
                after: position, in: watcher.range, maximumBytes: pageBytes,
                includesPrevious: watcher.options.includesPrevious)
            let applied = machine.current
            inOrder { [self] in
                // Other pages may have taken the room meanwhile.
                guard turn != nil || page.changes.isEmpty || !waitsForMemory(watcher) else { return }
                send(page, to: watcher, applied: applied)
            }
        } completion: { [self] result in
            finish(result, watcher)
            inOrder { [self] in
                turn?.end()
                state.withLock { $0.readCount -= 1 }
                beginReads()
            }
        }
    }

    /// Sends one page of the history, and queues the watch again if it can get another one.
    private func send(_ page: ChangePage, to watcher: Watcher, applied: UInt64) {
        guard state.withLock({ $0.contains(watcher) }) else { return }
        var part = WatchPart()
        for change in page.changes where watcher.wants(change) { part.add(change, replaced: change.previous) }
        // Do not send an empty page, except for the last one: it tells the client the position that it has reached.
        if part.isEmpty && !page.isComplete {
            state.withLock { _ in watcher.work.position = page.position }
        } else if !send(shared(part.message(page.position)), through: page.position, to: watcher) {
            return
        }
        guard !page.isComplete else { return makeLive(watcher, applied: applied) }
        state.withLock { state in
            watcher.work.phase = .behind(isRead: watcher.mayTake)
            if watcher.mayTake { state.lagging.append(watcher) }
        }
    }

    /// Returns the storage of an equal page that was just sent, if there is one.
    private func shared(_ page: [UInt8]) -> [UInt8] {
        if let equal = state.withLock({ $0.recentPages }).last(where: { $0 == page }) { return equal }
        state.withLock { state in
            state.recentPages.append(page)
            if state.recentPages.count > Self.maximumReadCount { state.recentPages.removeFirst() }
        }
        return page
    }

    /// Ends the watch if its read has failed.
    private func finish<Value>(_ result: Result<Result<Value, any Error>, RaftError>, _ watcher: Watcher) {
        switch result {
        case .success(.success): break
        case .success(.failure(let error as HistoryCompacted)):
            end(watcher, RPCStatus(compacted: error.revision, error.description))
        case .success(.failure(let error)): end(watcher, reading: error)
        case .failure(let error): end(watcher, RPCStatus(error))
        }
    }

    // MARK: Live watches

    /// Handles a state event. Called in order, on the thread that applies commands.
    func handle(_ event: StateEvent) {
        // A later watch begins with a read, which tells it what is applied.
        guard hasWatchers.load(ordering: .sequentiallyConsistent) else { return }
        inbox.post(event) { [self] in process($0) }
    }

    private func process(_ event: StateEvent) {
        switch event {
        case .applied(let changes, let previous, let through): notify(changes, previous: previous, through: through)
        case .appliedWithoutPrevious(let changes, let through): notify(changes, previous: nil, through: through)
        // The history has the changes in between, also after a snapshot.
        case .replaced: for watcher in state.withLock({ $0.all }) { fallBehind(watcher, mayRead: true) }
        }
        state.withLock { $0.through = max($0.through, event.through) }
        beginReads()
    }

    private func notify(_ changes: [UInt8], previous: [UInt8]?, through: UInt64) {
        var fanOut = index.withLock {
            WatchFanOut(changes, previous: previous, through: through, $0, pageBytes: pageBytes)
        }
        for share in fanOut.shares {
            let watcher = share.watcher
            let (work, mayTake, isKnown) = state.withLock { (watcher.work, watcher.mayTake, $0.contains(watcher)) }
            // It may have ended, and not have left the index yet.
            guard isKnown else { continue }
            if work.phase == .live, let all = share.places {
                let places = fanOut.places(all, after: work.position)
                if places.isEmpty { continue }
                if mayTake, watcher.hasRoom,
                    let message = fanOut.message(places, includesPrevious: watcher.options.includesPrevious),
                    watcher.memory?.hasRoom(for: message.count) ?? true,
                    send(message, through: ChangePosition(revision: through), to: watcher)
                {
                    continue
                }
            }
            index.withLock { $0.remove(watcher.range, number: watcher.number) }
            fallBehind(watcher, mayRead: mayTake)
        }
    }

    /// Lets a live watch continue with the history, from the start of the event that is being handled.
    ///
    /// - Parameter mayRead: whether to read at once, and not only when the client has accepted more.
    private func fallBehind(_ watcher: Watcher, mayRead: Bool) {
        state.withLock { state in
            guard watcher.work.phase == .live else { return }
            watcher.work.position = max(watcher.work.position, ChangePosition(revision: state.through))
            let isReady = mayRead || watcher.mayTake
            watcher.work.phase = .behind(isRead: isReady)
            if isReady { state.lagging.append(watcher) }
        }
    }

    // MARK: Periodic work

    var watchCount: Int { state.withLock { $0.watchers.count } }

    /// Whether this node has no vote, and could not ask the leader in the last check.
    var isCutOff: Bool { state.withLock { $0.isCutOff } }

    /// Sends live watches their current position, and ends watches that accept nothing. Ends all watches if there is no
    /// leader. Called every ``tick``.
    func check() { inOrder { [self] in checkInOrder() } }

    private func checkInOrder() {
        waitingForMemory.removeEnded()
        let status = node.status
        let hasLeader = status.leader != nil
        let ending = state.withLock { state -> [(Watcher, RPCStatus)] in
            state.leaderlessTicks = hasLeader && !state.isCutOff ? 0 : state.leaderlessTicks + 1
            state.recentPages = []
            return state.all.compactMap { watcher in
                if let error = node.gate.refusalOfStream { return (watcher, RPCStatus(error)) }
                if state.leaderlessTicks >= Self.maximumLeaderlessTicks, watcher.observer == nil {
                    return (watcher, Self.noLeader)
                }
                guard watcher.work.phase == .behind(isRead: false) || watcher.work.phase == .silent else { return nil }
                // It waits for other watches of its reader, and holds no memory.
                if watcher.observer != nil, watcher.mayTake { return nil }
                watcher.work.idleTicks += 1
                guard watcher.work.idleTicks >= Self.maximumIdleTicks else { return nil }
                return (
                    watcher,
                    RPCStatus(
                        .resourceExhausted,
                        "the watch is too slow: it has not acknowledged \(watcher.work.sentBytes - watcher.work.takenBytes) bytes, and has accepted nothing for \(Self.tick * Self.maximumIdleTicks); it can be resumed after \(watcher.work.position)"
                    )
                )
            }
        }
        for (watcher, status) in ending { end(watcher, status) }
        // A voter notices by itself that its leader is silent.
        node.read(status.role == .learner ? .linearizable : .local, timeout: Self.tick) { [self] machine in
            let end = ChangePosition(revision: machine.current)
            inOrder { [self] in
                let due = state.withLock { state in
                    state.through = max(state.through, end.revision)
                    return state.all.filter {
                        $0.work.phase == .live && $0.mayTake && ($0.work.position < end || $0.wantsProgress)
                    }
                }
                let message = WatchPart().message(end)
                for watcher in due where watcher.hasRoom {
                    let position = max(end, state.withLock { _ in watcher.work.position })
                    send(position == end ? message : WatchPart().message(position), through: position, to: watcher)
                }
            }
        } completion: { [self] result in
            let isCutOff = if case .failure = result { true } else { false }
            state.withLock { $0.isCutOff = isCutOff }
        }
    }
}
