internal import Raft
package import RaftKeyValueModel
package import RaftTransport

package typealias EtcdAnswer<Value> = @Sendable (Result<Value, RPCStatus>) -> Void

/// The store behind etcd's client interface.
///
/// The services check the form of each request: empty keys, contradictory options, the number of operations. Everything
/// else is up to the store, which fails with the errors of ``EtcdError``. What a store cannot do fails with
/// `unimplemented` and says what to use instead.
///
/// Each answer is given once, on any thread.
package protocol EtcdBackend: Sendable {
    typealias Answer<Value> = EtcdAnswer<Value>

    /// Who answers, and the revision of the last change that this node has applied.
    var header: EtcdHeader { get }
    /// Whether this node knows a leader.
    var hasLeader: Bool { get }
    /// Whether it has known none for longer than an election takes. Streams that require a leader end then.
    var hasLostLeader: Bool { get }
    /// Whether this node was removed from the cluster, so that clients must use another one.
    var isRemoved: Bool { get }
    /// The answer to every call while this node must not serve; nil while it does.
    var unavailability: RPCStatus? { get }
    /// Whether this node does not serve, and knows that another one leads.
    var defersToOthers: Bool { get }

    func range(_ request: EtcdRangeRequest, for caller: EtcdCaller, answer: @escaping Answer<EtcdRangeResponse>)
    /// The same, with the encoded response as the answer.
    func encodedRange(_ request: EtcdRangeRequest, for caller: EtcdCaller, answer: @escaping Answer<[UInt8]>)
    /// Reads the next part of a range, in the order of the keys and without filters.
    func rangePart(from cursor: EtcdRangeCursor, for caller: EtcdCaller, answer: @escaping Answer<EtcdRangePart>)
    /// Succeeds if the node can read: with a quorum, or from its own state. Needs no permission.
    func probe(isSerializable: Bool, for caller: EtcdCaller, answer: @escaping Answer<Void>)
    func put(_ request: EtcdPutRequest, for caller: EtcdCaller, answer: @escaping Answer<EtcdPutResponse>)
    func deleteRange(_ request: EtcdDeleteRequest, for caller: EtcdCaller, answer: @escaping Answer<EtcdDeleteResponse>)
    func transact(
        _ request: EtcdTransaction, for caller: EtcdCaller, answer: @escaping Answer<EtcdTransactionResponse>)
    /// Removes the history before a revision. The answer is the store's newest revision.
    func compact(_ request: EtcdCompaction, for caller: EtcdCaller, answer: @escaping Answer<Int64>)

    /// Creates a watch, which tells `observer` everything.
    func watch(
        _ request: EtcdWatchRequest, for caller: EtcdCaller, _ observer: any EtcdWatchObserver
    ) -> any EtcdWatch

    func grantLease(_ request: EtcdLeaseGrant, for caller: EtcdCaller, answer: @escaping Answer<EtcdLease>)
    /// Ends a lease and removes its keys. The answer is the revision at which that happened.
    func revokeLease(_ id: Int64, for caller: EtcdCaller, answer: @escaping Answer<Int64>)
    /// Restarts the time of a lease. The answer is that time in seconds, or nil if there is no such lease.
    func keepLeaseAlive(_ id: Int64, for caller: EtcdCaller, answer: @escaping Answer<Int64?>)
    /// The answer is nil if there is no such lease.
    func leaseTimeToLive(
        _ id: Int64, withKeys: Bool, for caller: EtcdCaller, answer: @escaping Answer<EtcdLeaseTimes?>)
    func leases(for caller: EtcdCaller, answer: @escaping Answer<[Int64]>)

    /// The members of the cluster, as this node knows them.
    var members: [EtcdMember] { get }
    /// Changes the members. The answer are the members after the change.
    func changeMembers(
        _ change: EtcdMemberChange, for caller: EtcdCaller, answer: @escaping Answer<EtcdMemberChangeResponse>)

    func status(for caller: EtcdCaller, answer: @escaping Answer<EtcdStatus>)
    func alarm(_ request: EtcdAlarmRequest, for caller: EtcdCaller, answer: @escaping Answer<[EtcdAlarm]>)
    /// A checksum of the keys as of a revision; 0 for the newest one.
    func hash(atRevision revision: Int64, for caller: EtcdCaller, answer: @escaping Answer<EtcdHash>)
    func defragment(for caller: EtcdCaller, answer: @escaping Answer<Void>)
    func moveLeader(to member: UInt64, for caller: EtcdCaller, answer: @escaping Answer<Void>)
    /// Begins a backup of this node's state.
    func backup(for caller: EtcdCaller) -> any EtcdBackup

    func accessRules(for caller: EtcdCaller, answer: @escaping Answer<AccessRules>)
    func changeAccess(_ change: AccessChange, for caller: EtcdCaller, answer: @escaping Answer<Void>)
    /// Told of each call that the services refuse for its caller's role.
    func noteRefusal(of principal: Principal, _ reason: String)
}

/// The bytes of a backup, piece by piece.
package protocol EtcdBackup: Sendable {
    /// Answers with the next bytes and about how many follow; nil at the end. Called again only after the answer.
    func next(answer: @escaping EtcdAnswer<(bytes: [UInt8], remainingCount: UInt64)?>)
}

extension EtcdBackend {
    package var unavailability: RPCStatus? { nil }
    package var defersToOthers: Bool { false }

    /// Whether a client of gRPC should lose its connection. It spreads its calls over all nodes that it reaches, and does not
    /// repeat a write that one of them refuses. Administrators stay, to read the reason.
    func sendsAway(_ principal: Principal) -> Bool {
        isRemoved || (defersToOthers && Callers.readers.contains(principal.role))
    }

    /// Returns the error for a call that the caller's role may not make.
    func refusal(of principal: Principal, _ call: String) -> RPCStatus {
        noteRefusal(of: principal, "\(call) is not for \(principal)")
        return EtcdError.permissionDenied
    }

    package func encodedRange(_ request: EtcdRangeRequest, for caller: EtcdCaller, answer: @escaping Answer<[UInt8]>) {
        range(request, for: caller) { result in answer(result.map { header.response($0) }) }
    }

    package func rangePart(
        from cursor: EtcdRangeCursor, for caller: EtcdCaller, answer: @escaping Answer<EtcdRangePart>
    ) {
        encodedRange(cursor.request, for: caller) { result in answer(result.map { EtcdRangePart($0) }) }
    }
}

/// On whose behalf a request is made, and how long the caller waits.
package struct EtcdCaller: Sendable {
    package var principal: Principal
    /// Nil for a caller that names no limit.
    package var timeout: Duration?
    /// Whether the caller wants an error if the node has no leader, instead of waiting for one.
    package var requiresLeader: Bool
    /// The id by which the connection cancels a wait in ``answerMemory``; 0 if it does not.
    package var call: UInt32
    /// The memory for the answer; nil if it is not limited.
    package var answerMemory: MemoryShare?

    package init(
        _ principal: Principal, timeout: Duration?, requiresLeader: Bool = false, answerMemory: MemoryShare? = nil,
        call: UInt32 = 0
    ) {
        self.answerMemory = answerMemory
        self.call = call
        self.principal = principal
        self.timeout = timeout
        self.requiresLeader = requiresLeader
    }
}

/// Who answered, and what the node knew at that time.
package struct EtcdHeader: Hashable, Sendable {
    package var clusterID: UInt64
    package var memberID: UInt64
    /// The revision that the answer reflects.
    package var revision: Int64
    package var term: UInt64

    /// The id of one of our clusters: the same number on every member (FNV-1a).
    package static func clusterID(of name: String) -> UInt64 { StableHash.fnv(name.utf8) }

    /// The id after a restore or a recovery. Its upper half stays that of the name.
    ///
    /// - Parameter start: the first index of the generation.
    package static func clusterID(_ named: UInt64, start: UInt64) -> UInt64 {
        named ^ max(1, (start &* 0x9E37_79B9_7F4A_7C15) >> 32)
    }

    /// Whether two ids can be those of one cluster, in any of its generations.
    package static func haveSameName(_ one: UInt64, _ other: UInt64) -> Bool { one >> 32 == other >> 32 }

    package init(clusterID: UInt64, memberID: UInt64, revision: Int64, term: UInt64) {
        self.clusterID = clusterID
        self.memberID = memberID
        self.revision = revision
        self.term = term
    }
}
