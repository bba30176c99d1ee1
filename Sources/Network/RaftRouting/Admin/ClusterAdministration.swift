public import Raft
internal import RaftTransport

/// The calls that administer a cluster, whatever its state machine. ``AdminClient`` and `KeyValueClient` have them.
public protocol ClusterAdministration: Sendable {
    /// The client that makes the calls.
    var admin: AdminClient { get }
}

extension ClusterAdministration {
    var router: CallRouter { admin.router }
    package var clock: any ClientClock { router.clock }
    package var budget: TimeBudget? { router.options.budget }

    /// Closes the client's sessions and connections. Pending calls fail.
    ///
    /// If the cluster does not end the sessions within half a second, they expire later.
    public func close() async { await router.close() }

    /// Returns the status of one node. Needs no leader.
    public func status(of endpoint: String, timeout: Duration? = nil) async throws(RaftClientError) -> MemberStatus {
        try await router.ask(endpoint, ClientMethods.status, StatusRequest().encoded(), timeout) {
            bytes throws(RPCStatus) in try MemberStatus(decoding: bytes)
        }
    }

    /// Makes one node create a snapshot of its state, whatever its role. Returns once the snapshot is durable.
    ///
    /// Needs a certificate of role `admin`.
    public func triggerSnapshot(
        of endpoint: String, timeout: Duration? = nil
    ) async throws(RaftClientError) -> SnapshotSummary {
        try await triggerSnapshot(TriggerSnapshotRequest(), of: endpoint, timeout: timeout)
    }

    package func triggerSnapshot(
        _ request: TriggerSnapshotRequest, of endpoint: String, timeout: Duration?
    ) async throws(RaftClientError) -> SnapshotSummary {
        try await router.ask(endpoint, ClientMethods.triggerSnapshot, request.encoded(), timeout) {
            bytes throws(RPCStatus) in try SnapshotSummary(decoding: bytes)
        }
    }

    /// Makes the leader send a snapshot of its current state to `peer`, or to every other member. Returns once each of
    /// them has the snapshot or a newer state.
    ///
    /// Needs a certificate of role `admin`. Safe to repeat.
    public func pushSnapshot(
        to peer: NodeID? = nil, timeout: Duration? = nil
    ) async throws(RaftClientError) -> SnapshotSummary {
        try await router.call(
            ClientMethods.pushSnapshot, PushSnapshotRequest(peer: peer).encoded(), isRead: true, timeout
        ) {
            bytes throws(RPCStatus) in try SnapshotSummary(decoding: bytes)
        }
    }

    /// Reads one piece of a snapshot from one node. The next piece begins at this one's `end`.
    ///
    /// Needs a certificate of role `admin`. A witness refuses, because it holds no data.
    ///
    /// `offset` is the position in the snapshot at which the piece begins.
    public func readSnapshot(
        _ id: SnapshotID, at offset: UInt64, of endpoint: String, timeout: Duration? = nil
    ) async throws(RaftClientError) -> SnapshotPiece {
        let request = ReadSnapshotRequest(id: id, offset: offset)
        return try await router.ask(endpoint, ClientMethods.readSnapshot, request.encoded(), timeout) {
            bytes throws(RPCStatus) in try SnapshotPiece(decoding: bytes, at: offset)
        }
    }

    /// Changes the members of the cluster. Returns once the change is committed.
    ///
    /// Needs a certificate of role `admin`. If another change is in progress, the call is repeated until `timeout`.
    ///
    /// - Parameters:
    ///   - request: the change to make.
    ///   - waiting: for an added learner, whether to wait until it has caught up and can be promoted.
    ///   - forced: whether to make the change even if no majority of the new voters answers, or too few zones for the
    ///     copies of each write. Otherwise it is refused.
    ///   - seen: makes the change only if the members are still those of this entry: see
    ///     `MemberStatus.configuration`.
    ///   - timeout: the timeout of the whole call; nil for that of the client.
    public func changeMembership(
        _ request: MembershipRequest, waiting: Bool = false, forced: Bool = false, ifUnchangedSince seen: LogID? = nil,
        timeout: Duration? = nil
    ) async throws(RaftClientError) {
        try await change(
            .membership(request), waiting: waiting, forced: forced, ifUnchangedSince: seen, timeout: timeout)
    }

    package func change(
        _ request: ConfigurationRequest, waiting: Bool = false, forced: Bool = false,
        ifUnchangedSince seen: LogID? = nil,
        timeout: Duration? = nil
    ) async throws(RaftClientError) {
        let request = ChangeMembershipRequest(request, waiting: waiting, forced: forced, ifUnchangedSince: seen)
        try await router.call(ClientMethods.changeMembership, request.encoded(), isRead: false, timeout) { _ in }
    }

    /// Transfers leadership to `target`, or to the most suitable voter. Returns once the old leader no longer leads.
    ///
    /// Needs a certificate of role `admin`. The request goes to the current leader, so a repeated call may reach the
    /// new one.
    ///
    /// - Throws: ``RaftClientError/Code/refused`` with the reason if the leader keeps its leadership.
    public func transferLeadership(
        to target: NodeID? = nil, timeout: Duration? = nil
    ) async throws(RaftClientError) {
        try await router.call(
            ClientMethods.transferLeadership, TransferLeadershipRequest(target: target).encoded(), isRead: false,
            timeout
        ) { bytes throws(RPCStatus) in _ = try TransferLeadershipResponse(decoding: bytes) }
    }

    /// Lists the timers or effects of an application. Needs a certificate of role `admin`.
    package func list(_ request: ListAgendaRequest, timeout: Duration? = nil) async throws(RaftClientError)
        -> ListAgendaResponse
    {
        try await router.call(ClientMethods.listAgenda, request.encoded(), isRead: true, timeout) {
            bytes throws(RPCStatus) in
            try ListAgendaResponse(decoding: bytes)
        }
    }

    /// Changes the time, timers or effects of an application. Needs a certificate of role `admin`.
    package func repair(_ request: RepairAgendaRequest, timeout: Duration? = nil) async throws(RaftClientError) {
        try await router.call(ClientMethods.repairAgenda, request.encoded(), isRead: false, timeout) { _ in }
    }

    /// Lists or ends what one node or host holds after traps. Needs a certificate of role `admin`.
    package func held(_ request: HeldRequest, at endpoint: String) async throws(RaftClientError) -> HeldResponse {
        try await router.ask(endpoint, ClientMethods.held, request.encoded(), nil, decode: HeldResponse.init)
    }

    /// Makes one attempt to have the state of a closed voter replace all others. Needs a certificate of role `admin`.
    package func acceptState(at endpoint: String, timeout: Duration? = nil) async throws(RaftClientError) {
        try await router.ask(endpoint, ClientMethods.acceptState, [], timeout) { _ in }
    }

    /// Ends a stop of writes, if there is one. Needs a certificate of role `admin`.
    package func resumeWrites(timeout: Duration? = nil) async throws(RaftClientError) {
        // It is safe to repeat. As a write, a last attempt that ran out of time would hide the leader's refusal.
        try await router.call(ClientMethods.resumeWrites, [], isRead: true, timeout) { _ in }
    }

    /// Returns the sessions in the state of one node. Needs a certificate of role `admin`, but no leader.
    public func listSessions(of endpoint: String, timeout: Duration? = nil) async throws(RaftClientError) -> SessionList
    {
        try await router.ask(endpoint, ClientMethods.listSessions, ListSessionsRequest().encoded(), timeout) {
            bytes throws(RPCStatus) in try SessionList(decoding: bytes)
        }
    }
}
