/// Compares keys, and performs one of two lists of operations, depending on the result.
package struct EtcdTransaction: Hashable, Sendable {
    package var comparisons: [EtcdComparison]
    package var success: [EtcdOperation]
    package var failure: [EtcdOperation]
    package init(
        _ comparisons: [EtcdComparison] = [], success: [EtcdOperation] = [], failure: [EtcdOperation] = []
    ) {
        self.comparisons = comparisons
        self.success = success
        self.failure = failure
    }

    /// Whether neither list changes anything.
    package var isReadOnly: Bool { (success + failure).allSatisfy(\.isRead) }
}

/// A condition that every key of a range must fulfil. For an absent key all numbers are 0, and no comparison of its
/// value holds.
package struct EtcdComparison: Hashable, Sendable {
    package enum Property: Hashable, Sendable {
        case version(Int64)
        case createRevision(Int64)
        case modRevision(Int64)
        case value([UInt8])
        case lease(Int64)
    }
    /// The key's property is on the left side.
    package enum Relation: Hashable, Sendable {
        case equal, notEqual, less, greater
    }
    package var keys: EtcdKeys
    package var property: Property
    package var relation: Relation
    package init(_ keys: EtcdKeys, _ property: Property, _ relation: Relation = .equal) {
        self.keys = keys
        self.property = property
        self.relation = relation
    }
}

package indirect enum EtcdOperation: Hashable, Sendable {
    case range(EtcdRangeRequest)
    case put(EtcdPutRequest)
    case delete(EtcdDeleteRequest)
    case transaction(EtcdTransaction)

    package var isRead: Bool {
        switch self {
        case .range: true
        case .put, .delete: false
        case .transaction(let inner): inner.isReadOnly
        }
    }
}

package struct EtcdTransactionResponse: Hashable, Sendable {
    /// The revision of the changes, or the newest one if nothing was changed.
    package var revision: Int64
    /// Whether all comparisons held.
    package var succeeded: Bool
    /// The results of the executed list, in its order.
    package var results: [EtcdOperationResponse]
    package init(revision: Int64, succeeded: Bool, results: [EtcdOperationResponse]) {
        self.revision = revision
        self.succeeded = succeeded
        self.results = results
    }
}

package indirect enum EtcdOperationResponse: Hashable, Sendable {
    case range(EtcdRangeResponse)
    case put(EtcdPutResponse)
    case delete(EtcdDeleteResponse)
    case transaction(EtcdTransactionResponse)
}
