// Every conversion between the two forms of a transaction.
//
// `KeyValueTransaction` is the plain form, which every release can apply. `NestedTransaction` can express more, such as long
// keys and inner transactions, and travels inside an otherwise empty `KeyValueTransaction`. Each form has an interpreter of its
// own, because old logs must keep their effect. A member stops at a command whose form it does not know, so every command is
// written in the oldest form that can express it.

/// The form in which a transaction is executed.
package struct TransactionForm {
    package var command: KeyValueTransaction
    /// Converts the result to the form of the request.
    package let answer: @Sendable (TransactionResult) -> TransactionResult

    /// The nested form, even if the plain one would do.
    package init(nested: NestedTransaction) {
        command = KeyValueTransaction(nested)
        answer = { $0 }
    }

    /// - Parameter revision: a revision that the state had reached before the request.
    package init(_ request: KeyValueTransaction, after revision: UInt64) {
        if !request.isReadOnly, let nested = request.nested, let plain = nested.plain {
            command = plain
            answer = { TransactionResult(NestedTransactionResult($0, of: nested, after: revision)) }
        } else if request.hasLongKeys {
            let nested = NestedTransaction(request)
            command = KeyValueTransaction(nested)
            answer = { result in result.nested.map { TransactionResult($0, of: nested) } ?? result }
        } else {
            command = request
            answer = { $0 }
        }
    }
}

extension NestedTransaction {
    /// The same transaction in the form that all versions know; nil if that form cannot express it.
    package var plain: KeyValueTransaction? {
        var plain = KeyValueTransaction()
        for condition in conditions {
            guard let comparison = condition.plain else { return nil }
            plain.comparisons.append(comparison)
        }
        for step in then {
            guard let operation = step.plain else { return nil }
            plain.then.append(operation)
        }
        for step in otherwise {
            guard let operation = step.plain else { return nil }
            plain.otherwise.append(operation)
        }
        return plain
    }

    /// The same transaction in the oldest form that can express it.
    package var inOldestForm: KeyValueTransaction { plain ?? KeyValueTransaction(self) }

    /// The same as a plain transaction. Nested ones can have long keys.
    package init(_ plain: KeyValueTransaction) {
        self.init(
            if: plain.comparisons.map(Condition.init), then: plain.then.map(Step.init),
            else: plain.otherwise.map(Step.init))
    }
}

extension KeyValueTransaction {
    /// The maximum size of a key in all commands but nested transactions, in bytes.
    package static let maximumKeyBytes = 511

    /// The same transaction in the nested form, whichever form it has.
    package var asNested: NestedTransaction { nested ?? NestedTransaction(self) }

    /// Whether a plain transaction compares or sets longer keys, which only nested ones can do.
    package var hasLongKeys: Bool {
        comparisons.contains { $0.key.count > Self.maximumKeyBytes }
            || (then + otherwise).contains { operation in
                guard case .put(let key, _, _, _) = operation else { return false }
                return key.count > Self.maximumKeyBytes
            }
    }
}

extension NestedTransaction.Condition {
    fileprivate var plain: KeyValueTransaction.Comparison? {
        guard let key = range.onlyKey, key.count <= KeyValueTransaction.maximumKeyBytes else { return nil }
        let property: KeyValueTransaction.Comparison.Property
        switch self.property {
        case .value(let value): property = .value(value)
        case .revision(let revision): property = .revision(revision)
        case .created(let revision): property = .created(revision)
        case .version(let version): property = .version(version)
        case .lease: return nil
        }
        return KeyValueTransaction.Comparison(key: key, property: property, relation: relation)
    }

    fileprivate init(_ plain: KeyValueTransaction.Comparison) {
        let property: Property =
            switch plain.property {
            case .value(let value): .value(value)
            case .revision(let revision): .revision(revision)
            case .created(let revision): .created(revision)
            case .version(let version): .version(version)
            }
        self.init(KeyRange(key: plain.key), property, plain.relation)
    }
}

extension NestedTransaction.Step {
    fileprivate var plain: KeyValueTransaction.Operation? {
        switch kind {
        case .put(let put):
            guard put.key.count <= KeyValueTransaction.maximumKeyBytes, let value = put.value,
                case .id(let lease) = put.lease
            else { return nil }
            return .put(
                key: put.key, value: value, returnsPrevious: put.returnsPrevious, lease: lease == 0 ? nil : lease)
        case .delete(let range, let returnsPrevious): return .delete(range, returnsPrevious: returnsPrevious)
        case .read(let query):
            let isCounted = query.includesCount && query.range.onlyKey == nil
            guard query.revision == nil, query.isInKeyOrder, query.includesValues, query.limit != 0, !isCounted else {
                return nil
            }
            return .range(query.range, limit: query.limit ?? 0)
        case .transaction, .grant: return nil
        }
    }

    fileprivate init(_ plain: KeyValueTransaction.Operation) {
        switch plain {
        case .put(let key, let value, let returnsPrevious, let lease):
            self = .put(key, value, lease: lease, returnsPrevious: returnsPrevious)
        case .delete(let range, let returnsPrevious): self = .delete(range, returnsPrevious: returnsPrevious)
        case .range(let range, let limit): self = .read(KeyQuery(range, limit: limit == 0 ? nil : limit))
        }
    }
}

extension NestedTransactionResult {
    /// The result of a nested transaction that was executed in its plain form.
    ///
    /// - Parameter revision: a revision that the state had reached before, for a transaction that changed nothing.
    package init(_ plain: TransactionResult, of transaction: NestedTransaction, after revision: UInt64) {
        // The results can also show what was changed since then.
        var revision = revision
        for case .range(let page) in plain.results {
            for entry in page.entries { revision = max(revision, entry.revision) }
        }
        revision = plain.revision ?? revision
        self.init(succeeded: plain.succeeded, revision: revision, results: [])
        for (step, result) in zip(plain.succeeded ? transaction.then : transaction.otherwise, plain.results) {
            switch result {
            case .put(let previous): results.append(StepResult(previous: previous.map { [$0] } ?? []))
            case .deleted(let count, let previous):
                results.append(StepResult(previous: previous, deletedCount: count))
            case .range(let page):
                guard case .read(let query) = step.kind else { continue }
                results.append(
                    StepResult(
                        found: KeyQueryResult(
                            entries: page.entries, hasMore: page.hasMore,
                            count: query.includesCount ? UInt64(page.entries.count) : nil, revision: revision)))
            }
        }
    }
}

extension TransactionResult {
    /// The result of a nested transaction in the plain form. It lacks the results of inner transactions.
    package init(_ nested: NestedTransactionResult, of transaction: NestedTransaction) {
        self.init(succeeded: nested.succeeded, revision: nil, results: [])
        for (step, result) in zip(nested.succeeded ? transaction.then : transaction.otherwise, nested.results) {
            switch step.kind {
            case .put:
                results.append(.put(previous: result.previous.first))
                revision = nested.revision
            case .delete:
                results.append(.deleted(count: result.deletedCount, previous: result.previous))
                if result.deletedCount > 0 { revision = nested.revision }
            case .read:
                results.append(
                    .range(
                        KeyValuePage(entries: result.found?.entries ?? [], hasMore: result.found?.hasMore ?? false)))
            case .transaction, .grant: break
            }
        }
    }
}
