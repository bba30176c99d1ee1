internal import Raft
internal import RaftKeyValue

/// Draws the ids of the leases that this node proposes.
///
/// Revisions would repeat in a cluster that begins again, where a client could then renew another client's lease. They are
/// also dense, so a mistyped id would name another lease.
struct LeaseIDSource: Sendable {
    private let node: RaftNode<KeyValueMachine>
    private let random: Locked<RandomSource>

    init(node: RaftNode<KeyValueMachine>, seed: UInt64) {
        self.node = node
        random = Locked(RandomSource(seed: seed))
    }

    /// Adds an id to a grant, unless a member could not apply that. Returns any other command as it is.
    func addingID(to command: KeyValueCommand) -> KeyValueCommand {
        guard case .grant(let milliseconds) = command, node.mayPropose(version: KeyValueCommand.versionOfRandomLeases)
        else { return command }
        let id = random.withLock { $0.next() } % StoreCommand.maximumLeaseID + 1
        return KeyValueCommand(StoreCommand.grant(milliseconds: milliseconds, id: id))
    }
}
