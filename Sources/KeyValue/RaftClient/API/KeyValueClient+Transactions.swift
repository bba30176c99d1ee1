public import RaftKeyValueModel
internal import RaftTransport

extension KeyValueClient {
    /// Runs a transaction: compares keys, and executes one of two lists of operations atomically.
    ///
    /// A transaction that only reads is a linearizable read, and is repeated like one.
    ///
    /// ```swift
    /// // Set two keys if both are absent.
    /// let result = try await client.txn(
    ///     KeyValueTransaction(
    ///         if: [.absent(left), .absent(right)], then: [.put(key: left, value: me), .put(key: right, value: me)],
    ///         else: [.get(left), .get(right)]))
    /// ```
    ///
    /// `timeout` is the timeout of the whole call; nil for `RaftClientOptions.timeout`.
    /// - Throws: `RaftClientError.Code.refused` if the transaction or its result is too large, or if a list changes
    ///   the same key twice. Nothing has changed then. Also throws the errors of every write.
    public func txn(
        _ transaction: KeyValueTransaction, timeout: Duration? = nil
    ) async throws(RaftClientError) -> TransactionResult {
        guard !transaction.isReadOnly else {
            return try await router.call(
                ClientMethods.txn, TxnRequest(transaction).encoded(), isRead: true, first: router.nextReadEndpoint,
                timeout
            ) { bytes throws(RPCStatus) in try TransactionResult(decoding: bytes) }
        }
        return try await router.write(ClientMethods.txn, timeout) {
            TxnRequest(transaction, session: $0, forwards: options.forwardsWrites).encoded()
        } decode: {
            bytes throws(RPCStatus) in
            try TransactionResult(decoding: bytes)
        }
    }

    /// Runs a transaction that may compare ranges and leases, and contain other transactions. It is used like
    /// ``txn(_:timeout:)``.
    ///
    /// Every member must have a version that knows `RaftKeyValueModel.NestedTransaction`.
    @_disfavoredOverload
    public func txn(
        _ transaction: NestedTransaction, timeout: Duration? = nil
    ) async throws(RaftClientError) -> NestedTransactionResult {
        guard let result = try await txn(KeyValueTransaction(transaction), timeout: timeout).nested else {
            throw RaftClientError(
                .outcomeUnknown, "unexpected answer to a nested transaction; check whether it was applied")
        }
        return result
    }

    /// Sets a key, and returns its previous value.
    ///
    /// `lease` is the lease to which the key is attached; nil for none.
    /// - Returns: the result of the put, and the previous state of the key; nil if it was absent.
    public func exchange(
        _ key: [UInt8], _ value: [UInt8], lease: UInt64? = nil, timeout: Duration? = nil
    ) async throws(RaftClientError) -> (result: PutResult, previous: KeyValue?) {
        let put = KeyValueTransaction(then: [.put(key: key, value: value, returnsPrevious: true, lease: lease)])
        let result = try await txn(put, timeout: timeout)
        guard case .put(let previous)? = result.results.first, let revision = result.revision else {
            throw RaftClientError(
                .outcomeUnknown, "unexpected answer to a put: \(result); check whether it was applied")
        }
        return (PutResult(revision: revision, previousRevision: previous?.revision), previous)
    }

    /// Deletes all keys of a range atomically.
    ///
    /// With `returningPrevious`, the result has the deleted keys and values. They must fit into one message.
    public func delete(
        _ range: KeyRange, returningPrevious: Bool = false, timeout: Duration? = nil
    ) async throws(RaftClientError) -> RangeDeletion {
        let delete = KeyValueTransaction(then: [.delete(range, returnsPrevious: returningPrevious)])
        let result = try await txn(delete, timeout: timeout)
        guard case .deleted(let count, let previous)? = result.results.first else {
            throw RaftClientError(
                .outcomeUnknown, "unexpected answer to a delete: \(result); check whether it was applied")
        }
        return RangeDeletion(revision: result.revision, count: count, previous: previous)
    }
}
