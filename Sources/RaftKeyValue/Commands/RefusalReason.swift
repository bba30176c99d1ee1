/// A reason to refuse a command that callers distinguish from others.
///
/// Commands are refused with a text only, which members store with the replies of sessions. So a reason is recognized by
/// a part of its text, and that part must never change.
package enum RefusalReason: String, CaseIterable, Sendable {
    /// A lease does not exist.
    case noLease
    /// A lease with the chosen id exists already.
    case leaseExists
    /// The value or the lease of a key is to be kept, but the key does not exist.
    case keyAbsent
    /// A transaction changes a key twice.
    case duplicateKey

    /// What only refusals with this reason contain.
    package var text: String {
        switch self {
        case .noLease: "there is no lease "
        case .leaseExists: "there already is a lease "
        case .keyAbsent: "a key to update does not exist"
        case .duplicateKey: "of one key in one list of a transaction"
        }
    }

    /// Returns the reason of a refusal; nil if it has none of these.
    package init?(of refusal: String) {
        guard let reason = Self.allCases.first(where: { refusal.contains($0.text) }) else { return nil }
        self = reason
    }
}
