package import RaftKeyValueModel

/// Why a command was refused.
///
/// ``KeyValueOutput/refused(_:)`` holds a text, which members store with the replies of sessions and pass on to each other.
/// So ``encoded`` is a released format, and must never change.
package enum RefusalReason: Hashable, Sendable {
    case noLease(UInt64)
    /// A lease with the chosen id exists already.
    case leaseExists(UInt64)
    /// The value or the lease of a key is to be kept, but the key does not exist.
    case keyAbsent
    /// A transaction changes a key twice.
    case duplicateKey(Duplicate)
    /// The state has reached its quota, and the command would write without shrinking it.
    case noSpace(quota: UInt64)
    /// Permissions are enforced, but the node that has proposed the command did not know that yet.
    case noCaller
    /// The user has reached its own limit, and the command would write without shrinking the state.
    case userBytes(limit: UInt64)
    case userLeases(limit: UInt64)
    case denied(AccessDenied)
    case accessChange(AccessChange.Refusal)
    /// A reason that no caller distinguishes from others.
    case other(String)

    package enum Duplicate: String, CaseIterable, Sendable {
        case puts = "two puts"
        case putAndDelete = "a put and a delete"
        case changes = "two changes"
    }

    /// The code of the error that clients get.
    package var code: String {
        switch self {
        case .noLease: "noLease"
        case .leaseExists: "leaseExists"
        case .keyAbsent: "keyAbsent"
        case .duplicateKey: "duplicateKey"
        case .noSpace: "noSpace"
        case .noCaller: "noCaller"
        case .userBytes, .userLeases: "userLimit"
        case .denied: "notAuthorized"
        case .accessChange, .other: "refused"
        }
    }

    package var encoded: String {
        switch self {
        case .noLease(let id):
            "there is no lease \(id): it has ended, or never was; grant another one, and put the key with that"
        case .leaseExists(let id): "there already is a lease \(id); choose another id"
        case .keyAbsent: "a key to update does not exist; set it with a value and without keeping its lease"
        case .duplicateKey(let kind): "\(kind.rawValue) of one key in one list of a transaction; leave one of them out"
        case .noSpace(let quota):
            "the keys and values have reached the quota of \(quota) bytes; delete keys, or give every member a larger disk or --quota"
        case .userBytes(let limit):
            "this user has reached its limit of \(limit) bytes; delete keys, or ask an administrator to raise it with `raft auth limit`"
        case .userLeases(let limit):
            "this user has reached its limit of \(limit) leases; revoke some, or ask an administrator to raise it with `raft auth limit`"
        case .noCaller: "permissions were enabled while the request was on its way, and nothing was done; repeat it"
        case .denied(let denied): denied.reason
        case .accessChange(let refusal): refusal.rawValue
        case .other(let text): text
        }
    }

    /// The inverse of ``encoded``.
    package init(decoding text: String) {
        let id = UInt64(text.drop { !$0.isNumber }.prefix(while: \.isNumber)) ?? 0
        let all =
            [
                .noLease(id), .leaseExists(id), .keyAbsent, .noSpace(quota: id), .noCaller, .userBytes(limit: id),
                .userLeases(limit: id),
            ]
            + Duplicate.allCases.map(Self.duplicateKey)
        if let denied = AccessDenied(decoding: text) {
            self = .denied(denied)
        } else if let refusal = AccessChange.Refusal(rawValue: text) {
            self = .accessChange(refusal)
        } else {
            self = all.first { $0.encoded == text } ?? .other(text)
        }
    }
}
