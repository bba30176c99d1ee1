/// A transaction: compares keys, and executes one of two lists of operations, depending on the result.
///
/// The comparisons and operations are atomic. An operation sees the changes of earlier operations in its list. All
/// changes have the same revision.
public struct KeyValueTransaction: Hashable, Sendable {
    /// The conditions for executing ``then``. All of them must hold; an empty list always holds.
    public var comparisons: [Comparison]
    /// The operations to execute if every comparison holds.
    public var then: [Operation]
    /// The operations to execute if a comparison does not hold.
    public var otherwise: [Operation]
    /// A transaction that this type cannot express. The lists above are empty then. It is here, and not in a type of its
    /// own, because callers switch over the commands of the state machine.
    package private(set) var nested: NestedTransaction?
    /// Whether the transaction may delete and replace any amount of data. The server sets it once every member knows it.
    package var isUnbounded = false
    /// Another command of the server; the lists above are empty then.
    package var enclosure: Enclosure?

    /// - Parameters:
    ///   - comparisons: the conditions, which must all hold.
    ///   - then: the operations to execute if they hold.
    ///   - otherwise: the operations to execute if they do not.
    public init(if comparisons: [Comparison] = [], then: [Operation] = [], else otherwise: [Operation] = []) {
        self.comparisons = comparisons
        self.then = then
        self.otherwise = otherwise
    }

    package init(_ nested: NestedTransaction) {
        self.init()
        self.nested = nested
    }

    /// A condition on one key.
    public struct Comparison: Hashable, Sendable {
        /// The property of the key to compare, with the value to compare it to. For an absent key all numbers are 0,
        /// and no comparison of its value holds.
        public enum Property: Hashable, Sendable {
            /// The value of the key. Values are ordered by their bytes.
            case value([UInt8])
            /// The revision at which the key was last set.
            case revision(UInt64)
            /// The revision at which the key was created.
            case created(UInt64)
            /// How often the key has been set since it was created.
            case version(UInt64)
        }
        /// The relation of the comparison. The key's property is on the left side.
        public enum Relation: UInt8, Hashable, Sendable, CaseIterable {
            case equal = 1
            case notEqual = 2
            case less = 3
            case greater = 4
        }
        /// The key, its property, and the required relation.
        public var key: [UInt8]
        public var property: Property
        public var relation: Relation

        public init(key: [UInt8], property: Property, relation: Relation = .equal) {
            self.key = key
            self.property = property
            self.relation = relation
        }

        /// The key must not exist.
        public static func absent(_ key: [UInt8]) -> Comparison { Comparison(key: key, property: .created(0)) }
        /// The key must exist.
        public static func present(_ key: [UInt8]) -> Comparison {
            Comparison(key: key, property: .created(0), relation: .greater)
        }
    }

    /// One operation of a transaction.
    public enum Operation: Hashable, Sendable {
        /// Sets a key. With `returnsPrevious`, the result contains its previous state. `lease` attaches the key to an
        /// existing lease; without it, the key is detached from any lease.
        case put(key: [UInt8], value: [UInt8], returnsPrevious: Bool = false, lease: UInt64? = nil)
        /// Deletes all keys of a range. With `returnsPrevious`, the result contains their previous state.
        case delete(KeyRange, returnsPrevious: Bool = false)
        /// Reads the first keys of a range, at most `limit`. 0 means as many as fit into one result.
        case range(KeyRange, limit: UInt32 = 0)

        /// Reads one key.
        public static func get(_ key: [UInt8]) -> Operation { .range(KeyRange(key: key)) }
        /// Deletes one key.
        public static func delete(_ key: [UInt8], returnsPrevious: Bool = false) -> Operation {
            .delete(KeyRange(key: key), returnsPrevious: returnsPrevious)
        }

        /// Whether the operation only reads.
        package var isRead: Bool {
            if case .range = self { return true }
            return false
        }
    }

    /// Whether both lists only read, so that the transaction is a read and needs no log entry.
    package var isReadOnly: Bool {
        nested?.isReadOnly ?? (then.allSatisfy(\.isRead) && otherwise.allSatisfy(\.isRead))
    }

    /// The maximum number of comparisons, and of operations in each list. Every replica must have the same limit; a
    /// server may accept fewer.
    public static let maximumCount = 4096
}

/// The result of a transaction.
public struct TransactionResult: Hashable, Sendable {
    /// Whether every comparison held, so that the first list was executed. Otherwise the second one was.
    public var succeeded: Bool
    /// The revision of the changes; nil if nothing changed.
    public var revision: UInt64?
    /// The results of the executed operations, in order.
    public var results: [OperationResult]
    /// The result of a nested transaction, which has no ``results``.
    package private(set) var nested: NestedTransactionResult?
    /// Another output of the server; the other properties mean nothing then.
    package var enclosure: Enclosure?
    package init(succeeded: Bool, revision: UInt64?, results: [OperationResult]) {
        self.succeeded = succeeded
        self.revision = revision
        self.results = results
    }

    package init(_ nested: NestedTransactionResult) {
        self.init(succeeded: nested.succeeded, revision: nil, results: [])
        self.nested = nested
    }
}

extension TransactionResult: CustomReflectable {
    /// The properties as text shows them: the result of a nested transaction only if there is one. See
    /// ``KeyChange/customMirror``.
    public var customMirror: Mirror {
        var children: [Mirror.Child] = [
            ("succeeded", succeeded), ("revision", revision as Any), ("results", results),
        ]
        if let nested { children.append(("nested", nested)) }
        if let enclosure { children = [("enclosure", enclosure.value)] }
        return Mirror(self, children: children, displayStyle: .struct)
    }
}

/// The result of one operation of a transaction.
public enum OperationResult: Hashable, Sendable {
    /// The key was set. `previous` is its previous state, if requested; nil if it was absent.
    case put(previous: KeyValue?)
    /// `count` keys were deleted. `previous` is their previous state, if requested.
    case deleted(count: UInt64, previous: [KeyValue])
    /// The keys that were read.
    case range(KeyValuePage)
}
