internal import Raft
public import RaftKeyValueModel
internal import RaftTransport

extension KeyValueClient {
    /// Creates a lease. If it is not kept alive for `time`, all keys that were put with it are removed atomically.
    ///
    /// `time` is from one second to one year, with a precision of milliseconds.
    /// - Returns: the id of the lease, which is random and below 2^53.
    public func grantLease(for time: Duration, timeout: Duration? = nil) async throws(RaftClientError) -> UInt64 {
        let milliseconds = UInt64(min(max(0, time / .milliseconds(1)), 1e15))
        return try await router.write(ClientMethods.grantLease, timeout) {
            GrantLeaseRequest(milliseconds: milliseconds, session: $0, forwards: options.forwardsWrites)
                .encoded()
        } decode: { bytes throws(RPCStatus) in
            guard let lease = try LeaseResponse(decoding: bytes).lease else {
                throw RPCStatus(.internal, "the node granted no lease")
            }
            return lease
        }
    }

    /// Creates a lease with an id of the caller's choice, which no other lease may have.
    ///
    /// Every member must have a version that knows `RaftKeyValueModel.NestedTransaction`.
    ///
    /// `time` is as in ``grantLease(for:timeout:)``.
    public func grantLease(
        _ lease: UInt64, for time: Duration, timeout: Duration? = nil
    ) async throws(RaftClientError) {
        let milliseconds = UInt64(min(max(0, time / .milliseconds(1)), 1e15))
        _ = try await txn(
            NestedTransaction(then: [.grant(lease: lease, milliseconds: milliseconds)]), timeout: timeout)
    }

    /// Returns how long a lease lasts; nil if it does not exist.
    ///
    /// With `includesKeys`, the result also has the keys of the lease.
    public func leaseStatus(
        _ lease: UInt64, includesKeys: Bool = false, timeout: Duration? = nil
    ) async throws(RaftClientError) -> LeaseStatus? {
        let request = LeaseStatusRequest(lease: lease, includesKeys: includesKeys)
        return try await router.call(ClientMethods.leaseStatus, request.encoded(), isRead: true, timeout) {
            bytes throws(RPCStatus) in try LeaseStatusResponse(decoding: bytes).status
        }
    }

    /// Keeps a lease alive: its time starts again. Call this about three times within the lease's time.
    ///
    /// Measure the time from before the call, because the leader decides when the lease expires.
    ///
    /// A node that is not the leader forwards the call, whatever `RaftClientOptions.forwardsWrites` says. The call is safe to
    /// repeat, and a client that cannot reach the leader must not lose its keys.
    ///
    /// - Returns: the lease's time; nil if the lease and its keys no longer exist, or are about to be removed.
    public func keepLeaseAlive(
        _ lease: UInt64, timeout: Duration? = nil
    ) async throws(RaftClientError) -> Duration? {
        try await router.call(
            ClientMethods.keepLease, LeaseRequest(lease: lease, forwards: true).encoded(), isRead: true, timeout
        ) {
            bytes throws(RPCStatus) in
            let response = try LeaseResponse(decoding: bytes)
            return response.lease.map { _ in .milliseconds(Int64(clamping: response.milliseconds)) }
        }
    }

    /// Ends a lease immediately, and removes its keys.
    ///
    /// - Returns: the number of removed keys; nil if the lease does not exist.
    public func revokeLease(_ lease: UInt64, timeout: Duration? = nil) async throws(RaftClientError) -> UInt64? {
        try await router.write(ClientMethods.revokeLease, timeout) {
            LeaseRequest(lease: lease, session: $0, forwards: options.forwardsWrites).encoded()
        } decode: { bytes throws(RPCStatus) in
            let response = try LeaseResponse(decoding: bytes)
            return response.lease.map { _ in response.keyCount }
        }
    }

    /// Returns all leases, with a linearizable read.
    public func leases(timeout: Duration? = nil) async throws(RaftClientError) -> [LeaseSummary] {
        try await router.call(ClientMethods.listLeases, [], isRead: true, first: router.nextReadEndpoint, timeout) {
            bytes throws(RPCStatus) in try ListLeasesResponse(decoding: bytes).leases
        }
    }

    /// Sets a key and attaches it to a lease: the key is removed when the lease ends.
    ///
    /// - Returns: the revision of the write.
    /// - Throws: `RaftClientError.Code.refused` if the lease does not exist, and the errors of every write.
    public func put(
        _ key: [UInt8], _ value: [UInt8], lease: UInt64, timeout: Duration? = nil
    ) async throws(RaftClientError) -> UInt64 {
        let result = try await txn(
            KeyValueTransaction(then: [.put(key: key, value: value, lease: lease)]), timeout: timeout)
        guard let revision = result.revision else {
            throw RaftClientError(
                .outcomeUnknown, "unexpected answer to a put: \(result); check whether it was applied")
        }
        return revision
    }
}
