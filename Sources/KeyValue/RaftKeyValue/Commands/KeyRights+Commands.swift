package import RaftKeyValueModel

extension KeyRights {
    /// Checks all of a command that does not depend on the state.
    ///
    /// - Returns: the leases that the user must be allowed to use, in order.
    func check(_ command: StoreCommand) throws(AccessDenied) -> [UInt64] {
        switch command {
        case .put(let key, _), .delete(let key): try checkWrite(KeyRange(key: key))
        case .compareAndSwap(let key, _, _):
            try checkWrite(KeyRange(key: key))
            try checkRead(KeyRange(key: key))
        case .transaction(let transaction):
            let nested = transaction.asNested
            try check(nested)
            var leases: Set<UInt64> = []
            try collectLeases(of: nested, into: &leases)
            return leases.sorted()
        case .setQuota, .request, .changeAccess, .checkpointLeases:
            throw AccessDenied(user, "change the settings of the cluster")
        case .refuse: break
        case .compact, .raiseRevision: try checkCompaction()
        case .grant: try checkGrant()
        case .revoke(let lease): return [lease]
        }
        return []
    }

    package var writesNothing: Bool { writable.ranges.isEmpty }

    /// The history is that of all users.
    private func checkCompaction() throws(AccessDenied) {
        guard writable == .all else {
            throw AccessDenied(user, "delete the history, which needs the permission to write all keys")
        }
    }

    func checkGrant() throws(AccessDenied) {
        if writesNothing { throw AccessDenied(user, "write any key, or have a lease") }
    }

    /// Collects the leases to which a transaction can attach keys.
    private func collectLeases(of transaction: NestedTransaction, into leases: inout Set<UInt64>) throws(AccessDenied) {
        for step in [transaction.then, transaction.otherwise].joined() {
            switch step.kind {
            case .put(let put): if case .id(let lease) = put.lease, lease != 0 { leases.insert(lease) }
            case .grant(let lease, _):
                try checkGrant()
                leases.insert(lease)
            case .transaction(let inner): try collectLeases(of: inner, into: &leases)
            case .delete, .read: break
            }
        }
    }
}
