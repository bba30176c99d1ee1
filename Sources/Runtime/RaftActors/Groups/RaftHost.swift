/// A process's replicas of many Raft groups: see ``withRaftHost(id:directory:listen:tls:hosts:options:clients:configure:logger:machine:_:)``.
///
/// Any host can create, move and delete any group. After an error or a crash, the same call completes the work, here or at
/// another host. The calls throw `RaftError.Code.deadlineExceeded` with what they were waiting for.
public final class RaftHost<Machine: StateMachine>: Sendable {
    let host: any AnyGroupHost
    let replicas: any ProgramReplicas<Machine>
    /// The `HostApplications`, once they are needed.
    let attachment = Locked<(any AnyObject & Sendable)?>(nil)
    let client: ClusterClient<Machine>
    /// Reads the certificates again, and reopens the audit log.
    package let reload: @Sendable (_ cause: String) -> Void
    /// For tests: see `SharedServices.undeclaredMethods`.
    let undeclaredMethods: @Sendable () -> [Method]?
    /// The calls that wait; nil once the host stops.
    private let calls = Locked<[ObjectIdentifier: HostCall]?>([:])

    init(_ server: GroupServer<some ServingEngine<Machine>>) {
        host = server.host
        replicas = server.replicas
        reload = { [weak server] in server?.reload($0) }
        undeclaredMethods = { [weak server] in server?.resources.shared?.undeclaredMethods }
        client = ClusterClient(
            tracer: server.host.template.tracer?.callTracer, connect: server.routers(over: HostMethods.inGroup))
    }

    /// The id of this host, which is that of its node in every group.
    public var id: NodeID { host.id }
    /// The groups of which this host runs a replica, in no order.
    public var groupNames: [String] { host.groupNames }
    /// Counts of the groups.
    public var status: HostStatus { host.status }

    /// Returns this host's replica of a group. It stops when the group is moved away or deleted.
    ///
    /// A group sends fewer heartbeats while it is busy, and none while it is quiescent. So parts of the leader's status
    /// may be five heartbeat intervals old, and a replica's `durableIndex` may lag. If no call waits on a follower, its
    /// `lastApplied` may lag by about one more heartbeat interval.
    ///
    /// A quiescent group also wakes for the check for expired sessions, and every five seconds while a client waits for
    /// a change. If the wall clocks jump, a quiescent group with a timer adopts the new time within 30 s. In a group
    /// without a timer, the next command still gets the time from before the jump.
    ///
    /// Replicas compare their states only while their group is awake, so a quiescent group is compared at its next call.
    ///
    /// - Throws: `RaftError.Code.unknownNode` if there is none, or why its state machine could not be made.
    public func group(_ name: String) throws(RaftError) -> RaftNode<Machine> {
        guard let node = replicas.programNode(of: name) else { throw absence(of: name) }
        return node
    }

    /// Returns a client for a group on any host. It needs no certificate of its own, and ends with the host.
    ///
    /// Its commands have no caller. It may send every command, and every query whose type the `ClientRules` name.
    ///
    /// It does not matter what the rule for a query returns. So `clients.allow(Q.self) { _, _ in false }` allows a
    /// query for hosts alone.
    public func client(of name: String) -> ClusterClient<Machine> { client.group(name) }

    private func absence(of name: String) -> RaftError {
        host.failures[name]
            ?? RaftError(
                .unknownNode, "host \(id) has no replica of group \(name); `raft group list` shows where the group is")
    }

    /// Creates a group, unless it exists, and waits until it has a leader. For a new group, all of `hosts` must answer, and
    /// a majority of all the hosts that this one has met.
    ///
    /// `name` has 1 to 128 ASCII letters, digits and signs.
    ///
    /// When you repeat the call, name either the current voters or the original ones. If concurrent calls name
    /// different hosts, at most one succeeds.
    ///
    /// - Throws: `RaftError.Code.alreadyInitialized` if the group was deleted, or created on other hosts.
    public func create(_ name: String, on hosts: [NodeID], timeout: Duration = .seconds(30)) async throws(RaftError) {
        try await make(.create(name, on: hosts), timeout)
    }

    /// Moves a replica: `target` catches up as a learner, and then replaces `source` as a voter. `source` need not run.
    /// With the same host twice, it gives a replica to a host that has none, such as after the loss of its disk, or replaces a
    /// voter's replica that has stopped.
    public func move(
        _ name: String, from source: NodeID, to target: NodeID, timeout: Duration = .seconds(300)
    ) async throws(RaftError) {
        try await make(.move(name, from: source, to: target), timeout)
    }

    /// Ends a group and removes its data. Its name can never be used again. Hosts that are down learn it when they return.
    ///
    /// With `force`, it needs no leader. That is for a group that has lost its majority.
    public func delete(_ name: String, force: Bool = false, timeout: Duration = .seconds(30)) async throws(RaftError) {
        try await make(.delete(name, force: force), timeout)
    }

    /// Continues a group that has lost its majority for good, with this host as its only voter. Add the others again with
    /// ``move(_:from:to:timeout:)``.
    ///
    /// Acknowledged writes that only the lost hosts had are gone, and every entry of this replica counts as committed.
    ///
    /// Pass `acceptsLoss` if this replica is damaged or outvoted, or if such a replica on another host has a newer log. Their
    /// intact records are set aside.
    ///
    /// - Throws: `RaftError.Code.invalidConfiguration` if the group has a leader, a majority answers, or another host that
    ///   answers holds more, or as much with a lower id.
    public func recover(_ name: String, acceptsLoss: Bool = false, timeout: Duration = .seconds(300))
        async throws(RaftError)
    {
        try await make(.recover(name, acceptsLoss: acceptsLoss), timeout)
    }

    /// Hands all leaderships to other hosts, and keeps doing so until ``endDrain()`` or the next start.
    public func drain(timeout: Duration = .seconds(60)) async throws(RaftError) {
        try await make(.drain(true), timeout)
    }

    /// Lets this host lead again.
    public func endDrain() async throws(RaftError) { try await make(.drain(false), .seconds(60)) }

    private func make(_ change: GroupChange, _ timeout: Duration) async throws(RaftError) {
        try await wait { host.make(change, within: timeout, $0) }
    }

    /// Waits until the call is ended, the task is cancelled or the host stops.
    func wait(_ begin: (HostCall) -> Void) async throws(RaftError) {
        let (results, done) = AsyncStream.makeStream(of: Result<Void, RaftError>.self)
        let call = HostCall { done.yield($0) }
        defer { calls.withLock { $0?[ObjectIdentifier(call)] = nil } }
        // Under the lock, so that the loop is still there.
        let isBegun = calls.withLock { calls in
            calls?[ObjectIdentifier(call)] = call
            if calls != nil { begin(call) }
            return calls != nil
        }
        guard isBegun else { throw RaftError(.stopped, "host \(id) has stopped") }
        for await result in results { return try result.get() }
        let error = RaftError(.cancelled, "the task was cancelled; repeat the call to complete it", outcome: .unknown)
        call.end(.failure(error))
        throw error
    }

    func endCalls() {
        for call in (calls.withLock { $0.take() } ?? [:]).values {
            call.end(.failure(RaftError(.stopped, "host \(id) has stopped", outcome: .unknown)))
        }
    }
}

/// A ``GroupHost`` without the type that its log drives, which a program does not see.
protocol AnyGroupHost: AnyObject, Sendable {
    var id: NodeID { get }
    var groupNames: [String] { get }
    var status: HostStatus { get }
    var failures: [String: RaftError] { get }
    func make(_ change: GroupChange, within timeout: Duration, _ call: HostCall)
}

extension GroupHost: AnyGroupHost {
    var groupNames: [String] { Array(allGroups.keys) }
}

/// ``LocalReplicas`` without the type of their engine.
protocol ProgramReplicas<Served>: AnyObject, Sendable {
    associatedtype Served: StateMachine
    func programNode(of name: String) -> RaftNode<Served>?
}

extension LocalReplicas: ProgramReplicas {
    func programNode(of name: String) -> RaftNode<Engine.Served>? { serving(name)?.programNode }
}
