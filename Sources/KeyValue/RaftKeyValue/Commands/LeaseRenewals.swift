package import Raft
internal import RaftKeyValueModel

/// In which entry each lease was last granted or renewed in the log, at the latest. It is kept in memory only.
package struct LeaseRenewals {
    /// The last entry when this record began.
    private let floor: LogID
    private var entries: [UInt64: LogID] = [:]

    init(after last: LogID?) { floor = last ?? .zero }

    package func term(of lease: UInt64) -> Term { entry(of: lease).term }
    func entry(of lease: UInt64) -> LogID { entries[lease] ?? floor }

    mutating func note(_ events: [ChangeBuffer.LeaseEvent]) {
        for event in events { entries[event.id] = event.isEnd ? nil : event.entry }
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
