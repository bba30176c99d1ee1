internal import RaftKeyValueModel

// Permissions are decided here, against the state that the command changes. The check at the node that has received the
// request could use old rules, and miss keys that were attached to a lease since.

extension CommandRun {
    mutating func apply(_ command: StoreCommand, for caller: Caller) throws -> KeyValueOutput {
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

    private mutating func execute(_ command: StoreCommand, for caller: Caller) throws -> KeyValueOutput {
        switch caller {
        case .unnamed where writer.head.needsCallers: return .refused(RefusalReason.noCaller.encoded)
        case .user(let name):
            // Also without rules of its own, or a confined user could take its new lease.
            if writer.head.needsCallers { user = name }
            guard let rights = writer.head.policy.rights(of: name) else { break }
            for lease in try rights.check(command) { try writer.leaseReader.check(lease, rights, writes: true) }
            if case .userBytes(let limit)? = writer.head.ledger?.lackOfBytes(rights) { reachedLimit = limit }
        case .unnamed, .member: break
        }
        if case .compact = command, caller != .member { writer.head.clientCompaction = revision }
        return try execute(command)
    }

    func apply(_ change: AccessChange) throws -> KeyValueOutput {
        do { try writer.set(writer.head.policy.rules.applying(change)) } catch let refusal as AccessChange.Refusal {
            return .refused(refusal.rawValue)
        }
        return .unchanged(current: nil)
    }

    func raiseRevision(to wanted: UInt64) -> KeyValueOutput {
        guard wanted <= StoreCommand.maximumRevision else {
            return .refused("revision \(wanted) is above the limit of \(StoreCommand.maximumRevision)")
        }
        if wanted > revision {
            writer.head.offset += wanted - revision
            writer.head.compacted = wanted - 1
        }
        return .compacted(through: writer.head.compacted)
    }
}
