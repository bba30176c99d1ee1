/// A transaction that can do more than a ``KeyValueTransaction``: its conditions can be about ranges and leases, and its
/// steps can be transactions themselves.
///
/// The whole transaction is atomic, and all its changes have the same revision. All conditions, including those of inner
/// transactions, look at the state before it. A step sees the changes of earlier steps. No key may be changed by two
/// steps that can both be executed.
///
/// A cluster can execute it only if every member has a version that knows it. What a ``KeyValueTransaction`` can express
/// is sent as one, which all versions know.
public struct NestedTransaction: Hashable, Sendable {
    /// The conditions for executing ``then``. All of them must hold; an empty list always holds.
    public var conditions: [Condition]
    /// The steps to execute if every condition holds.
    public var then: [Step]
    /// The steps to execute if a condition does not hold.
    public var otherwise: [Step]

    /// - Parameters:
    ///   - conditions: the conditions, which must all hold.
    ///   - then: the steps to execute if they hold.
    ///   - otherwise: the steps to execute if they do not.
    public init(if conditions: [Condition] = [], then: [Step] = [], else otherwise: [Step] = []) {
        self.conditions = conditions
        self.then = then
        self.otherwise = otherwise
    }

    /// The maximum depth of transactions within transactions. Every replica must have the same limit.
    public static let maximumDepth = 16

    /// A condition on all keys of a range.
    public struct Condition: Hashable, Sendable {
        /// The property of each key to compare, with the value to compare it to.
        public enum Property: Hashable, Sendable {
            /// The value of the key. Values are ordered by their bytes.
            case value([UInt8])
            /// The revision at which the key was last set.
            case revision(UInt64)
            /// The revision at which the key was created.
            case created(UInt64)
            /// How often the key has been set since it was created.
            case version(UInt64)
            /// The lease to which the key is attached; 0 for none.
            case lease(UInt64)
        }
        /// The keys. The condition must hold for each of them that exists. If none does, all numbers are 0, and no
        /// comparison of values holds.
        public var range: KeyRange
        public var property: Property
        /// The relation of the comparison. The key's property is on the left side.
        public var relation: KeyValueTransaction.Comparison.Relation
        /// Whether the ids of leases are ordered as signed numbers, as in etcd.
        package var isSigned = false

        public init(
            _ range: KeyRange, _ property: Property, _ relation: KeyValueTransaction.Comparison.Relation = .equal
        ) {
            self.range = range
            self.property = property
            self.relation = relation
        }
    }

    /// One step of a transaction.
    public struct Step: Hashable, Sendable {
        package enum Kind: Hashable, Sendable {
            case put(Put)
            case delete(KeyRange, returnsPrevious: Bool)
            case read(KeyQuery)
            case transaction(NestedTransaction)
            case grant(lease: UInt64, milliseconds: UInt64)
        }
        package struct Put: Hashable, Sendable {
            package var key: [UInt8]
            /// Nil keeps the current value.
            package var value: [UInt8]?
            package var lease: Lease
            package var returnsPrevious: Bool
        }
        package enum Lease: Hashable, Sendable {
            /// 0 detaches the key from any lease.
            case id(UInt64)
            case current
        }
        package let kind: Kind
        package init(_ kind: Kind) { self.kind = kind }

        /// Sets a key.
        ///
        /// - Parameters:
        ///   - key: the key, which must not be empty.
        ///   - value: the new value; nil keeps the current one, and then the key must exist.
        ///   - lease: attaches the key to an existing lease; nil detaches it from any lease.
        ///   - keepsLease: whether the key stays attached to its current lease instead. The key must exist.
        ///   - returnsPrevious: whether the result has the previous state of the key.
        public static func put(
            _ key: [UInt8], _ value: [UInt8]?, lease: UInt64? = nil, keepsLease: Bool = false,
            returnsPrevious: Bool = false
        ) -> Step {
            Step(
                .put(
                    Put(
                        key: key, value: value, lease: keepsLease ? .current : .id(lease ?? 0),
                        returnsPrevious: returnsPrevious)))
        }
        /// Deletes all keys of a range. With `returnsPrevious`, the result has their previous state.
        public static func delete(_ range: KeyRange, returnsPrevious: Bool = false) -> Step {
            Step(.delete(range, returnsPrevious: returnsPrevious))
        }
        /// Reads keys. Only a transaction that changes nothing can read a past revision.
        public static func read(_ query: KeyQuery) -> Step { Step(.read(query)) }
        /// Executes another transaction as a part of this one.
        public static func transaction(_ transaction: NestedTransaction) -> Step { Step(.transaction(transaction)) }
        /// Creates a lease with an id that the caller chooses, and which no other lease has. Later steps can attach keys
        /// to it.
        public static func grant(lease: UInt64, milliseconds: UInt64) -> Step {
            Step(.grant(lease: lease, milliseconds: milliseconds))
        }

        /// Whether the step only reads.
        package var isRead: Bool {
            switch kind {
            case .read: true
            case .transaction(let inner): inner.isReadOnly
            case .put, .delete, .grant: false
            }
        }
    }

    /// Whether no step changes anything, so that the transaction is a read and needs no log entry.
    package var isReadOnly: Bool { then.allSatisfy(\.isRead) && otherwise.allSatisfy(\.isRead) }

    /// The earliest past revision that a step reads; nil if all read the current state.
    package var earliestRevision: UInt64? {
        (then + otherwise).compactMap { step in
            switch step.kind {
            case .read(let query): query.revision
            case .transaction(let inner): inner.earliestRevision
            case .put, .delete, .grant: nil
            }
        }.min()
    }

    /// Whether no list is longer, and no transaction deeper, than every replica accepts.
    package var isWithinLimits: Bool { fits(Self.maximumDepth) }

    private func fits(_ depth: Int) -> Bool {
        guard depth > 0, max(conditions.count, then.count, otherwise.count) <= KeyValueTransaction.maximumCount else {
            return false
        }
        return (then + otherwise).allSatisfy { step in
            guard case .transaction(let inner) = step.kind else { return true }
            return inner.fits(depth - 1)
        }
    }
}

/// The result of a ``NestedTransaction``.
public struct NestedTransactionResult: Hashable, Sendable {
    /// Whether every condition held, so that the first list was executed. Otherwise the second one was.
    public var succeeded: Bool
    /// The revision of the state that the results show. The changes, if there are any, have this revision.
    public var revision: UInt64
    /// The results of the executed steps, in order.
    public var results: [StepResult]
    package init(succeeded: Bool, revision: UInt64, results: [StepResult]) {
        self.succeeded = succeeded
        self.revision = revision
        self.results = results
    }

    /// The result of one step. Each kind of step sets some of the properties.
    public struct StepResult: Hashable, Sendable {
        /// The previous state of the keys that the step has set or deleted, if requested.
        public var previous: [KeyValue]
        /// The number of keys that a delete has removed.
        public var deletedCount: UInt64
        /// The result of a read.
        public var found: KeyQueryResult?
        /// The result of an inner transaction.
        public var transaction: NestedTransactionResult?
        package init(
            previous: [KeyValue] = [], deletedCount: UInt64 = 0, found: KeyQueryResult? = nil,
            transaction: NestedTransactionResult? = nil
        ) {
            self.previous = previous
            self.deletedCount = deletedCount
            self.found = found
            self.transaction = transaction
        }
    }
}
