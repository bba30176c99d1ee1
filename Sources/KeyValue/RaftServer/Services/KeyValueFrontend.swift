package import NIOCore
package import Raft
package import RaftClient
package import RaftKeyValue
internal import RaftKeyValueModel
package import RaftTransport

/// Forwards a client's call to the leader, and answers it with the leader's answer, or with `refusal` if the leader
/// cannot be reached.
package typealias ForwardToLeader = @Sendable (_ call: ServerCall, _ leader: LeaderHint, _ refusal: RPCStatus) -> Void

/// Serves the clients of one node's key-value state: reads, writes, watches and leases.
///
/// It has neither sockets nor a clock. Calls arrive through a table of methods, and the owner reports state changes and
/// calls the periodic methods. So a simulation can run the same code as the server.
package final class KeyValueFrontend: Sendable {
    /// Limits for clients' requests, and for the history that is kept.
    package struct Limits: Sendable {
        package var maximumValueBytes: Int
        package var maximumTransactionCount: Int
        package var maximumWatchCount: Int
        /// The maximum clock drift in parts per million, as in ``Configuration/maximumClockDrift``.
        package var maximumClockDrift: Int
        package var history: HistoryLimits
        /// The size of the history that is kept for a client that compacts it; nil if ``history`` applies even then.
        package var clientHistoryBytes: Int?
        /// The shortest election timeout that an operator has chosen.
        package var electionTimeout: Duration
        /// A watch gets another message only while at most this many bytes sent to it are unacknowledged.
        package var watchWindowBytes: UInt64 = 128 << 10
        /// The approximate maximum size of one message of a watch.
        package var watchPageBytes = 256 << 10

        package init(_ settings: ProcessSettings) {
            let (own, node) = (settings.keyValue, settings.node)
            (maximumValueBytes, maximumTransactionCount) = (own.maximumValueBytes, own.maximumTransactionCount)
            (maximumWatchCount, maximumClockDrift) = (own.maximumWatchCount, node.maximumClockDrift)
            history = own.history
            electionTimeout = node.environment.hasOwnTiming ? node.electionTimeout.lowerBound : .zero
        }
    }
    /// The interval at which ``look()`` must be called.
    package static let interval = WatchHub.tick
    package static let leaseInterval = LeaseExpirer.tick
    package static let historyInterval = HistoryCompactor.tick

    private let service: ClientService
    private let spans: SpanRecorder?
    let watches: WatchHub
    private let history: HistoryCompactor
    private let leases: LeaseExpirer
    let waits: RevisionWaits
    private let leaderAbsence = Locked(LeaderAbsence())
    private let electionTimeout: Duration
    private let now: @Sendable () -> Duration

    /// - Parameters:
    ///   - published: that of the node's state machine.
    ///   - audit: records refusals; nil for no record.
    ///   - forwardToLeader: forwards calls that only the leader can serve and that are not commands; nil if that is not
    ///     possible.
    ///   - spans: records the traced calls; the same as the node's ``Configuration/tracer``. Nil for no tracing.
    ///   - watchLoop: sends the messages of watches; nil for the thread that applies commands.
    ///   - largeWork: parses large requests.
    ///   - longReads: runs the reads that visit many keys.
    ///   - seed: that of the ids of leases. It must differ in each run of each node.
    ///   - now: returns the time since a fixed point. Leases are measured with it.
    package init(
        node: RaftNode<KeyValueMachine>, _ published: PublishedState, _ limits: Limits, audit: AuditLog? = nil,
        forwardToLeader: ForwardToLeader? = nil,
        spans: SpanRecorder? = nil, watchLoop: (any EventLoop)? = nil,
        largeWork: LargeWork = LargeWork(), longReads: LargeWork = LargeWork(),
        seed: UInt64 = .random(in: .min ... .max),
        now: @escaping @Sendable () -> Duration
    ) {
        self.spans = spans
        self.now = now
        electionTimeout = limits.electionTimeout
        waits = RevisionWaits(published, node.commitWaiters, now: now)
        watches = WatchHub(
            node: node, published, audit, maximumCount: limits.maximumWatchCount, windowBytes: limits.watchWindowBytes,
            pageBytes: limits.watchPageBytes, on: watchLoop)
        leases = LeaseExpirer(
            node: node, published, LeaseExpiryRules(maximumClockDrift: limits.maximumClockDrift), now: now)
        history = HistoryCompactor(
            node: node, published, HistoryCompactionRules(limits.history, clientBytes: limits.clientHistoryBytes),
            now: now)
        let newest = NewestRevision(published)
        let largeWrites = LargeWrites(
            roundTrip: { node.withStatus { $0.peers.lazy.compactMap(\.roundTrip).max() } ?? .zero }, now: now)
        service = ClientService(
            node: node, published: published, audit: audit, maximumValueBytes: limits.maximumValueBytes,
            maximumTransactionCount: limits.maximumTransactionCount, watches: watches, leases: leases,
            forwardToLeader: forwardToLeader, largeWork: largeWork,
            reads: ClientReads(node: node, newest, audit, on: longReads, now: now), largeWrites: largeWrites,
            newest: newest, screen: WriteScreen(node: node, published: published, now: now),
            leaseIDs: LeaseIDSource(node: node, seed: seed))
        published.observe { [waits, weak watches] hasNewRules in
            if hasNewRules { watches?.checkPermissions() }
            waits.release()
        }
    }

    var published: PublishedState { service.published }
    var audit: AuditLog? { service.audit }
    /// Whether the node has been without a leader for longer than an election takes.
    var hasLostLeader: Bool { leaderAbsence.withLock { $0.isLong } }
    var reads: ClientReads { service.reads }
    var largeWrites: LargeWrites { service.largeWrites }
    var screen: WriteScreen { service.screen }
    var leaseIDs: LeaseIDSource { service.leaseIDs }

    /// Nil while the node does not serve: its rules may be old.
    var accessReport: AccessReport? {
        guard service.node.gate.isOpen else { return nil }
        let sessions = Dictionary(service.node.sessions.owners.values.map { ($0, 1) }, uniquingKeysWith: +)
        return published.report(watches: watches.userCounts, sessions: sessions)
    }

    /// The methods of Protos/client.proto.
    package var table: ServiceTable { tracedTable.behind(service.node.gate) }

    private var tracedTable: ServiceTable {
        guard let spans else { return service.table }
        var table = service.table.traced { spans.begin($0, for: $1) }
        table.register(ClientMethods.readTrace) { [id = service.node.status.id] call in
            do throws(RPCStatus) {
                let now = spans.now()
                let found = spans.spans(of: try ReadTraceRequest(decoding: call.request).trace)
                call.respond(ReadTraceResponse(node: id, spans: found.map { $0.moved(by: .zero - now) }).encoded())
            } catch {
                call.fail(error)
            }
        }
        return table
    }

    var gauges: [String: Double] {
        ["watches": Double(watches.watchCount), "revision": Double(published.changeRevision)]
    }

    /// Does the periodic work of watches. Call it every ``interval``.
    package func check() { watches.check() }

    /// Compacts the history if necessary, and ends what has waited for too long. Call it every ``historyInterval``.
    package func checkHistory() {
        history.check()
        waits.expire()
        let (hasLeader, recorded) = service.node.withStatus {
            ($0.leader != nil, $0.configuration?.policy.timing?.electionTimeout.lowerBound ?? .zero)
        }
        let isCutOff = watches.isCutOff
        leaderAbsence.withLock {
            $0.note(hasLeader: hasLeader && !isCutOff, electionTimeout: max(electionTimeout, recorded), at: now())
        }
    }

    /// Ends expired leases. Call it every ``leaseInterval``.
    package func checkLeases() { leases.check() }

    /// Ends all watches, and the answers that wait.
    package func stop() {
        watches.stop()
        waits.stop()
    }
}

/// Passes the events of the key-value state machine to the node's watches.
///
/// It breaks a cycle: the state machine is created first, then the node, and only then the watches. The watches are
/// owned by the front end and by its method table, so they receive events as long as the table is served.
package final class StateEventRelay: Sendable {
    private struct State {
        weak var watches: WatchHub?
    }
    private let state = Locked(State())
    package init() {}
    package func set(_ front: KeyValueFrontend) { state.withLock { $0.watches = front.watches } }
    package func notify(_ event: StateEvent) { state.withLock { $0.watches }?.handle(event) }
}
