internal import RaftKeyValueModel

// Permissions are checked here, against the state that the command changes. A check at the node that has received the
// request could use old rules, and miss keys that were attached to a lease since.

extension CommandRun {
    mutating func apply(_ command: KeyValueCommand, for caller: Caller) throws -> KeyValueOutput {
        let before = writer.head.changeRevision(at: revision)
        let output: KeyValueOutput
        do { output = try execute(command, for: caller) } catch let denied as AccessDenied {
            output = .refused(denied.reason)
        }
        let entry = max(revision, writer.head.compacted + 1)
        return KeyValueOutput(
            CommandReply(
                caller: caller, entry: entry, before: before, after: writer.head.changeRevision(at: entry),
                output: output))
    }

    private mutating func execute(_ command: KeyValueCommand, for caller: Caller) throws -> KeyValueOutput {
        switch caller {
        case .unnamed where writer.head.isEnforced: return .refused(RefusalReason.noCaller.encoded)
        case .user(let name):
            guard let rights = writer.head.policy.rights(of: name) else { break }
            user = name
            try check(command, rights)
        case .unnamed, .member: break
        }
        if case .compact = command, caller != .member { writer.head.clientCompaction = revision }
        return try execute(command)
    }

    private func check(_ command: KeyValueCommand, _ rights: KeyRights) throws {
        switch command {
        case .put(let key, _), .delete(let key): try rights.checkWrite(KeyRange(key: key))
        case .compareAndSwap(let key, _, _):
            try rights.checkWrite(KeyRange(key: key))
            try rights.checkRead(KeyRange(key: key))
        case .transaction(let transaction) where transaction.enclosure == nil && transaction.quota == nil:
            let nested = transaction.asNested
            try rights.check(nested)
            var leases: Set<UInt64> = []
            try collectLeases(of: nested, into: &leases, rights)
            for lease in leases.sorted() { try writer.leaseReader.check(lease, rights, writes: true) }
        case .transaction(let transaction):
            guard case .raiseRevision? = transaction.serverCommand else {
                throw AccessDenied(rights.user, "change the settings of the cluster")
            }
            try checkCompaction(rights)
        case .compact: try checkCompaction(rights)
        case .grant: try checkGrant(rights)
        case .revoke(let lease): try writer.leaseReader.check(lease, rights, writes: true)
        }
    }

    /// The history is that of all users.
    private func checkCompaction(_ rights: KeyRights) throws(AccessDenied) {
        guard rights.writable == .all else {
            throw AccessDenied(rights.user, "delete the history, which needs the permission to write all keys")
        }
    }

    private func checkGrant(_ rights: KeyRights) throws(AccessDenied) {
        guard !rights.writable.ranges.isEmpty else { throw AccessDenied(rights.user, "write any key, or have a lease") }
    }

    /// Collects the leases to which a transaction can attach keys.
    private func collectLeases(of transaction: NestedTransaction, into leases: inout Set<UInt64>, _ rights: KeyRights)
        throws
    {
        for step in [transaction.then, transaction.otherwise].joined() {
            switch step.kind {
            case .put(let put): if case .id(let lease) = put.lease, lease != 0 { leases.insert(lease) }
            case .grant(let lease, _):
                try checkGrant(rights)
                leases.insert(lease)
            case .transaction(let inner): try collectLeases(of: inner, into: &leases, rights)
            case .delete, .read: break
            }
        }
    }

    func apply(_ command: ServerCommand) throws -> KeyValueOutput {
        switch command {
        case .request: return .refused("a request cannot hold another one")
        case .changeAccess(let change):
            do { try writer.set(writer.head.policy.rules.applying(change)) } catch let refusal as AccessChange.Refusal {
                return .refused(refusal.rawValue)
            }
            return .unchanged(current: nil)
        case .checkpointLeases(let checkpoint):
            changes.checkpoints.append(checkpoint)
            return .transaction(TransactionResult(succeeded: true, revision: nil, results: []))
        case .raiseRevision(let wanted):
            guard wanted <= ServerCommand.maximumRevision else {
                return .refused("revision \(wanted) is above the limit of \(ServerCommand.maximumRevision)")
            }
            if wanted > revision {
                writer.head.offset += wanted - revision
                writer.head.compacted = wanted - 1
            }
            return .compacted(through: writer.head.compacted)
        }
    }
}
