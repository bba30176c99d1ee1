package import Raft
internal import RaftKeyValueModel

/// In which term each lease was last granted or renewed in the log, at the latest. It is kept in memory only.
package struct LeaseRenewals {
    /// The term of the last entry when this record began.
    private let floor: Term
    private var terms: [UInt64: Term] = [:]

    init(after last: LogID?) { floor = last?.term ?? 0 }

    package func term(of lease: UInt64) -> Term { terms[lease] ?? floor }

    mutating func note(_ events: [ChangeBuffer.LeaseEvent], through term: Term) {
        for event in events { terms[event.id] = event.isEnd ? nil : term }
    }
}

extension KeyValueCommand {
    /// The first version whose leaders write ``renewal(of:)``.
    package static let versionOfRenewals: UInt32 = 3

    /// Says that a lease is kept alive in the term of this entry. It changes nothing: it is a transaction that names the
    /// lease in the list that is never executed.
    package static func renewal(of lease: UInt64) -> KeyValueCommand {
        let grant = NestedTransaction.Step.grant(
            lease: lease, milliseconds: KeyValueLimits.leaseMilliseconds.lowerBound)
        return .transaction(KeyValueTransaction(NestedTransaction(then: [], else: [grant])))
    }
}

extension NestedTransaction {
    /// The lease, if this is a ``KeyValueCommand/renewal(of:)``.
    var renewedLease: UInt64? {
        guard conditions.isEmpty, then.isEmpty, case .grant(let lease, _)? = otherwise.first?.kind else { return nil }
        return lease
    }
}
