package import RaftKeyValueModel

/// Every command of the store. Code that applies, authorizes, encodes or prints commands switches over this type, without a
/// default.
///
/// The public ``KeyValueCommand`` cannot get new cases, so it carries the later ones in an ``RaftKeyValueModel/Enclosure``.
package enum StoreCommand: Hashable, Sendable {
    case put(key: [UInt8], value: [UInt8])
    case delete(key: [UInt8])
    case compareAndSwap(key: [UInt8], expectation: KeyValueCommand.Expectation, value: [UInt8])
    /// In either ``RaftKeyValueModel/TransactionForm``.
    case transaction(KeyValueTransaction)
    case compact(through: UInt64)
    /// `id` is the one that the proposing node has drawn; nil for the revision. Unlike a transaction that grants a lease,
    /// the output names the id. So a session answers a repeated grant with the first id, whatever was drawn for the repeat.
    case grant(milliseconds: UInt64, id: UInt64? = nil)
    case revoke(lease: UInt64)
    case setQuota(MemberQuota)
    /// Another command with its caller. The output is a ``CommandReply``.
    indirect case request(Caller, StoreCommand)
    case changeAccess(AccessChange)
    /// Raises the state's revision to this one if it is lower, and deletes the history before it.
    case raiseRevision(UInt64)
    case checkpointLeases(LeaseCheckpoint)
    /// Stands for a command of a session that a node has refused, so that all attempts of it get one answer.
    case refuse(String)

    /// The highest revision to continue with. Readers of JSON are exact up to twice as much.
    package static let maximumRevision = KeyValue.maximumRevision

    /// The highest id that a node draws for a lease. Readers of JSON are exact up to here.
    package static let maximumLeaseID: UInt64 = (1 << 53) - 1

    @inline(__always)
    package init(_ command: KeyValueCommand) {
        self =
            switch command {
            case .put(let key, let value): .put(key: key, value: value)
            case .delete(let key): .delete(key: key)
            case .compareAndSwap(let key, let expectation, let value):
                .compareAndSwap(key: key, expectation: expectation, value: value)
            case .transaction(let transaction):
                transaction.enclosure.flatMap { $0.value as? StoreCommand } ?? .transaction(transaction)
            case .compact(let revision): .compact(through: revision)
            case .grant(let milliseconds): .grant(milliseconds: milliseconds)
            case .revoke(let lease): .revoke(lease: lease)
            }
    }

    fileprivate var requiredVersion: UInt32 {
        switch self {
        case .put, .delete, .compareAndSwap, .compact, .revoke: 0
        case .grant(_, let id): id == nil ? 0 : KeyValueCommand.versionOfRandomLeases
        case .transaction(let transaction):
            transaction.isUnbounded ? KeyValueCommand.versionOfUnbounded : transaction.nested?.requiredVersion ?? 0
        case .setQuota(let quota):
            quota.historyBytes > 0 ? KeyValueCommand.versionOfBudgets : KeyValueCommand.versionOfQuotas
        case .request(_, let inner): max(inner.requiredVersion, KeyValueCommand.versionOfRequests)
        case .refuse: KeyValueCommand.versionOfTenants
        case .changeAccess(let change) where change.isNewInVersion5: KeyValueCommand.versionOfConfinement
        case .changeAccess(let change) where change.isNewInVersion4: KeyValueCommand.versionOfTenants
        case .changeAccess, .raiseRevision: KeyValueCommand.versionOfRequests
        case .checkpointLeases: LeaseCheckpoint.version
        }
    }

    /// The single keys that the command probably replaces.
    var writtenKeys: [[UInt8]] {
        switch self {
        case .put(let key, _), .delete(let key), .compareAndSwap(let key, _, _): [key]
        case .transaction(let transaction):
            transaction.nested?.then.compactMap { if case .put(let put) = $0.kind { put.key } else { nil } }
                ?? transaction.then.compactMap { if case .put(let key, _, _, _) = $0 { key } else { nil } }
        case .request(_, let inner): inner.writtenKeys
        case .compact, .grant, .revoke, .setQuota, .changeAccess, .raiseRevision, .checkpointLeases, .refuse: []
        }
    }
}

extension KeyValueCommand {
    package init(_ command: StoreCommand) {
        switch command {
        case .put(let key, let value): self = .put(key: key, value: value)
        case .delete(let key): self = .delete(key: key)
        case .compareAndSwap(let key, let expectation, let value):
            self = .compareAndSwap(key: key, expectation: expectation, value: value)
        case .transaction(let transaction): self = .transaction(transaction)
        case .compact(let revision): self = .compact(through: revision)
        case .grant(let milliseconds, nil): self = .grant(milliseconds: milliseconds)
        case .revoke(let lease): self = .revoke(lease: lease)
        case .grant, .setQuota, .request, .changeAccess, .raiseRevision, .checkpointLeases, .refuse:
            var carrier = KeyValueTransaction()
            carrier.enclosure = Enclosure(command, version: command.requiredVersion)
            self = .transaction(carrier)
        }
    }

    /// The first version of the commands that can apply this one.
    public var requiredVersion: UInt32 {
        guard case .transaction(let transaction) = self else { return 0 }
        return transaction.enclosure?.version ?? StoreCommand.transaction(transaction).requiredVersion
    }

    /// The same command with its caller.
    package func by(_ caller: Caller) -> KeyValueCommand { KeyValueCommand(.request(caller, StoreCommand(self))) }
}

/// On whose behalf a command is applied.
package enum Caller: Hashable, Sendable {
    /// A client of a node that knows of no permissions. Its commands are refused if there are some.
    case unnamed
    /// A member or an administrator, to whom the permissions do not apply.
    case member
    case user(String)

    var bytes: [UInt8] {
        switch self {
        case .unnamed: []
        // No name has a slash.
        case .member: [UInt8(ascii: "/")]
        case .user(let name): Array(name.utf8)
        }
    }

    init(_ bytes: some Collection<UInt8>) {
        if bytes.isEmpty {
            self = .unnamed
        } else {
            self = bytes.elementsEqual("/".utf8) ? .member : .user(String(decoding: bytes, as: UTF8.self))
        }
    }
}
