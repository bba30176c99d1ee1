public import RaftKeyValueModel

/// A command of the key-value state machine. Every replica applies the same commands.
public enum KeyValueCommand: Hashable, Sendable {
    /// Sets a key unconditionally, and detaches it from any lease.
    case put(key: [UInt8], value: [UInt8])
    /// Deletes a key, if it exists.
    case delete(key: [UInt8])
    /// Sets a key only if it is as expected.
    case compareAndSwap(key: [UInt8], expectation: Expectation, value: [UInt8])

    /// Executes one of two lists of operations atomically, depending on comparisons of keys.
    case transaction(KeyValueTransaction)
    /// Deletes the history up to and including this revision, or up to the previous revision if this one is in the
    /// future.
    case compact(through: UInt64)
    /// Creates a lease, whose id is the revision of this command. It expires after this time unless it is kept alive.
    /// The time must be within ``KeyValueLimits/leaseMilliseconds``. The server adds a random id before it proposes this.
    case grant(milliseconds: UInt64)
    /// Ends a lease, and deletes its keys: at its owner's request, or because it has expired.
    case revoke(lease: UInt64)

    /// The newest version of these commands and their state. Each version adds:
    ///
    /// - 1 and 2: nested transactions (1), snapshots that do not repeat the values of their history (2), keys above 511
    ///   bytes, chosen lease ids, puts that keep a value or lease, and comparisons of leases and ranges.
    /// - 3: quotas, requests and permissions, keys above 1000 bytes, and transactions that delete more than 100,000
    ///   keys or replace more than 64 MiB.
    /// - 4: a quota that counts the index and limits bursts of history, limits and sessions of users, and role names
    ///   such as `team:shop`.
    /// - 5: lease ids that a node has drawn, and rules that apply to single users.
    package static let newestVersion: UInt32 = 5
    /// The version that every member can apply, so that a leader raises a cluster to it with its first entry.
    package static let lowestVersion: UInt32 = 4
    /// The first version with ``StoreCommand/request(_:_:)``, permissions and raised revisions.
    package static let versionOfRequests: UInt32 = 3
    /// The first version with unbounded transactions.
    package static let versionOfUnbounded: UInt32 = 3
    /// The first version with ``StoreCommand/setQuota(_:)``.
    package static let versionOfQuotas: UInt32 = 3
    /// The first version with ``RaftKeyValueModel/MemberQuota/historyBytes``.
    package static let versionOfBudgets: UInt32 = 4
    /// The first version with limits of users, sessions with owners, and any name for a role.
    package static let versionOfTenants: UInt32 = 4
    /// The first version whose grants of leases can carry a random id.
    package static let versionOfRandomLeases: UInt32 = 5
    /// The first version with ``RaftKeyValueModel/AccessRules/confinedUsers``.
    package static let versionOfConfinement: UInt32 = 5

    /// The condition of a compare-and-swap.
    public enum Expectation: Hashable, Sendable {
        /// The key exists and has exactly this value.
        case value([UInt8])
        /// The key exists and was last changed at this revision.
        case revision(UInt64)
        /// The key does not exist.
        case absent
    }
}

/// The result of a command.
///
/// A *revision* is the log index of the command that made a change, plus a constant after an import from etcd. Like
/// etcd's revisions, it is one increasing number for the whole cluster: each command has its own, and a later change has
/// a higher one.
public enum KeyValueOutput: Hashable, Sendable {
    /// The key was set or deleted at `revision`. `previous` is its previous revision; nil if it was absent.
    case done(revision: UInt64, previous: UInt64?)
    /// Nothing changed: there was nothing to delete, or the comparison failed. `current` is the key's revision; nil if
    /// it is absent.
    case unchanged(current: UInt64?)
    /// The result of a transaction.
    case transaction(TransactionResult)
    /// The history is deleted up to and including this revision.
    case compacted(through: UInt64)
    /// The lease was created.
    case granted(lease: UInt64)
    /// The lease was ended and `keyCount` keys were deleted, or the lease did not exist.
    case revoked(wasThere: Bool, keyCount: UInt64)
    /// Nothing changed, because the command exceeds a limit that is the same on every replica. The server normally
    /// refuses such commands before they are proposed: see ``KeyValueLimits``.
    case refused(String)
}
