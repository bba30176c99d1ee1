internal import Raft
internal import RaftEtcd
internal import RaftKeyValueModel

// Between the values of etcd's interface and those of the key-value state.

extension EtcdKeyValue {
    init(_ entry: KeyValue) {
        self.init(
            key: entry.key, value: entry.value, createRevision: Int64(clamping: entry.created),
            modRevision: Int64(clamping: entry.revision), version: Int64(clamping: entry.version),
            lease: Int64(bitPattern: entry.lease ?? 0))
    }
}

// MARK: Reads

extension EtcdRangeRequest {
    var consistency: ReadConsistency { isSerializable ? .local : .linearizable }

    /// The key, if the request is only for the newest state of a single one, as most are.
    var simpleKey: [UInt8]? {
        guard case .single(let key) = keys, revision <= 0, !wantsKeysOnly, !wantsCountOnly,
            (minimumModRevision, maximumModRevision, minimumCreateRevision, maximumCreateRevision) == (0, 0, 0, 0)
        else { return nil }
        return key
    }
}

extension KeyQuery {
    init(_ request: EtcdRangeRequest) {
        self.init(
            KeyRange(request.keys), revision: request.revision > 0 ? UInt64(request.revision) : nil,
            includesValues: !request.wantsKeysOnly, includesCount: true)
        guard !request.wantsCountOnly else {
            limit = 0
            return
        }
        if request.limit > 0 { limit = UInt32(clamping: request.limit) }
        let property: Order.Property =
            switch request.target {
            case .key: .key
            case .version: .version
            case .createRevision: .created
            case .modRevision: .revision
            case .value: .value
            }
        order = Order(by: property, isDescending: request.order == .descending)
        revisions = Self.bounds(request.minimumModRevision, request.maximumModRevision)
        created = Self.bounds(request.minimumCreateRevision, request.maximumCreateRevision)
    }

    /// - Returns: nil if both are 0, which means that there is no bound.
    private static func bounds(_ minimum: Int64, _ maximum: Int64) -> ClosedRange<UInt64>? {
        guard minimum != 0 || maximum != 0 else { return nil }
        let first = UInt64(clamping: minimum)
        let last = maximum == 0 ? UInt64.max : UInt64(clamping: maximum)
        // No key has the last revision.
        return first <= last ? first...last : .max ... .max
    }
}

extension EtcdRangeResponse {
    init(_ found: KeyQueryResult, of request: EtcdRangeRequest, at revision: UInt64) {
        self.init(
            revision: Int64(clamping: revision), entries: found.entries.map { EtcdKeyValue($0) },
            hasMore: found.hasMore && !request.wantsCountOnly,
            count: found.count.map { Int64(clamping: $0) } ?? Int64(found.entries.count))
    }
}

// MARK: Transactions

extension EtcdTransaction {
    /// Whether the node may answer from its own state: only if there are reads, and every one says so.
    var isSerializable: Bool {
        let operations = success + failure
        return !operations.isEmpty
            && operations.allSatisfy { operation in
                if case .range(let request) = operation { request.isSerializable } else { false }
            }
    }

    /// The size of the largest value that the transaction can set.
    var largestValueBytes: Int {
        (success + failure).reduce(0) { largest, operation in
            switch operation {
            case .put(let request): max(largest, request.value.count)
            case .transaction(let inner): max(largest, inner.largestValueBytes)
            case .range, .delete: largest
            }
        }
    }
}

extension NestedTransaction {
    init(_ transaction: EtcdTransaction) {
        self.init(
            if: transaction.comparisons.map { Condition($0) },
            then: transaction.success.map { Step($0) },
            else: transaction.failure.map { Step($0) })
    }
}

extension NestedTransaction.Condition {
    fileprivate init(_ comparison: EtcdComparison) {
        let keys = KeyRange(comparison.keys)
        let relation: KeyValueTransaction.Comparison.Relation =
            switch comparison.relation {
            case .equal: .equal
            case .notEqual: .notEqual
            case .less: .less
            case .greater: .greater
            }
        switch comparison.property {
        case .value(let value): self.init(keys, .value(value), relation)
        case .lease(let id):
            self.init(keys, .lease(UInt64(bitPattern: id)), relation)
            isSigned = true
        case .version(let number): self.init(keys, relation, number) { .version($0) }
        case .createRevision(let number): self.init(keys, relation, number) { .created($0) }
        case .modRevision(let number): self.init(keys, relation, number) { .revision($0) }
        }
    }

    /// The numbers of a key are never negative, so a comparison with a negative one always or never holds.
    private init(
        _ keys: KeyRange, _ relation: KeyValueTransaction.Comparison.Relation, _ number: Int64,
        _ property: (UInt64) -> Property
    ) {
        if let number = UInt64(exactly: number) {
            self.init(keys, property(number), relation)
        } else {
            self.init(keys, .version(relation == .greater || relation == .notEqual ? .max : 0), .less)
        }
    }
}

extension NestedTransaction.Step {
    fileprivate init(_ operation: EtcdOperation) {
        switch operation {
        case .range(let request): self = .read(KeyQuery(request))
        case .put(let request):
            self = .put(
                request.key, request.keepsValue ? nil : request.value, lease: UInt64(bitPattern: request.lease),
                keepsLease: request.keepsLease, returnsPrevious: request.wantsPrevious)
        case .delete(let request): self = .delete(KeyRange(request.keys), returnsPrevious: request.wantsPrevious)
        case .transaction(let inner): self = .transaction(NestedTransaction(inner))
        }
    }
}

extension EtcdTransactionResponse {
    /// - Parameters: the revisions of the last change before and after the transaction.
    init(_ result: NestedTransactionResult, of request: EtcdTransaction, before: UInt64, after: UInt64) {
        // A read before the first change shows the state before the transaction.
        var readRevision = result.changes(request) ? before : nil
        self.init(result, of: request, after, &readRevision)
    }

    /// - Parameter readRevision: the revision that reads show until the first change; nil after it.
    private init(
        _ result: NestedTransactionResult, of request: EtcdTransaction, _ after: UInt64, _ readRevision: inout UInt64?
    ) {
        let revision = Int64(clamping: after)
        var results: [EtcdOperationResponse] = []
        for (operation, result) in result.steps(of: request) {
            switch operation {
            case .range(let request):
                guard let found = result.found else { continue }
                results.append(.range(EtcdRangeResponse(found, of: request, at: readRevision ?? after)))
            case .put:
                readRevision = nil
                results.append(
                    .put(EtcdPutResponse(revision: revision, previous: result.previous.first.map { EtcdKeyValue($0) })))
            case .delete:
                if result.deletedCount > 0 { readRevision = nil }
                results.append(
                    .delete(
                        EtcdDeleteResponse(
                            revision: revision, count: Int64(clamping: result.deletedCount),
                            previous: result.previous.map { EtcdKeyValue($0) })))
            case .transaction(let inner):
                guard let transaction = result.transaction else { continue }
                results.append(.transaction(EtcdTransactionResponse(transaction, of: inner, after, &readRevision)))
            }
        }
        self.init(revision: revision, succeeded: result.succeeded, results: results)
    }
}

extension NestedTransactionResult {
    /// The operations that were performed, with their results.
    fileprivate func steps(of request: EtcdTransaction) -> Zip2Sequence<[EtcdOperation], [StepResult]> {
        zip(succeeded ? request.success : request.failure, results)
    }

    /// Whether anything was changed.
    fileprivate func changes(_ request: EtcdTransaction) -> Bool {
        steps(of: request).contains { operation, result in
            switch operation {
            case .range: false
            case .put: true
            case .delete: result.deletedCount > 0
            case .transaction(let inner): result.transaction?.changes(inner) ?? false
            }
        }
    }
}
