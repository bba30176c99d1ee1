@testable import Raft

// Tests of the rules are long lists of messages, whose senders are obvious. So they name a message without its sender.
extension Message {
    static func propose(_ proposal: Proposal) -> Self { .client(.propose(proposal)) }
    static func read(_ call: PendingCall, _ consistency: ReadConsistency = .linearizable) -> Self {
        .client(.read(call, consistency))
    }
    static func awaitCopies(_ zones: Int, _ call: PendingCompletion) -> Self { .client(.awaitCopies(zones, call)) }

    static func initialize(_ members: ClusterConfiguration, _ call: PendingCompletion) -> Self {
        .admin(.initialize(members, call))
    }
    static func transfer(to peer: NodeID?, _ call: PendingCompletion) -> Self { .admin(.transfer(to: peer, call)) }
    static func changeMembership(_ change: PendingMembershipChange) -> Self { .admin(.changeMembership(change)) }
    static func triggerSnapshot(_ call: PendingSnapshot) -> Self { .admin(.triggerSnapshot(call)) }
    static func pushSnapshot(to peer: NodeID?, _ call: PendingSnapshot) -> Self {
        .admin(.pushSnapshot(to: peer, call))
    }
    static func stop(_ call: PendingCompletion?) -> Self { .admin(.stop(call)) }

    static func request(_ request: PeerRequest, reply: any ReplyPath) -> Self { .peer(.request(request, reply: reply)) }
    static func reply(_ reply: PeerReply, from peer: NodeID) -> Self { .peer(.reply(reply, from: peer)) }
    static func connectionBroke(from peer: NodeID) -> Self { .peer(.connectionBroke(from: peer)) }
    static func found(_ suspicion: Suspicion) -> Self { .peer(.found(suspicion)) }
    static func unreachable(_ peer: NodeID, at address: String, reason: String) -> Self {
        .peer(.unreachable(peer, at: address, reason: reason))
    }
    static func foundElsewhere(_ peer: NodeID, at address: String) -> Self { .peer(.foundElsewhere(peer, at: address)) }
    static func rejoining(_ peer: NodeID, _ incarnation: Incarnation) -> Self { .peer(.rejoining(peer, incarnation)) }
    static func rejoinQuestion(_ peer: NodeID, token: UInt64) -> Self { .peer(.rejoinQuestion(peer, token: token)) }
    static func removed(by peer: NodeID) -> Self { .peer(.removed(by: peer)) }

    static func durable(_ id: WriteID) -> Self { .local(.durable(id)) }
    static func writeFailed(_ error: RaftError) -> Self { .local(.writeFailed(error)) }
    static func logRoom(_ shortage: RaftError?) -> Self { .local(.logRoom(shortage)) }
    static func logUnreadable(through index: LogIndex) -> Self { .local(.logUnreadable(through: index)) }
    static func stateRoom(_ change: StateRoom.Change) -> Self { .local(.stateRoom(change)) }
    static func applied(through index: LogIndex) -> Self { .local(.applied(through: index)) }
    static func digested(_ digest: StateDigest) -> Self { .local(.digested(digest)) }
    static func applyFailed(_ error: RaftError) -> Self { .local(.applyFailed(error)) }
    static func commitWaiters(arePresent: Bool) -> Self { .local(.commitWaiters(arePresent: arePresent)) }
    static func snapshotBuilt(_ manifest: SnapshotManifest) -> Self { .local(.snapshotBuilt(manifest)) }
    static func snapshotFailed(_ id: SnapshotID, _ error: RaftError) -> Self { .local(.snapshotFailed(id, error)) }
    static func snapshotUnreadable(_ id: SnapshotID, _ error: RaftError) -> Self {
        .local(.snapshotUnreadable(id, error))
    }
    static func snapshotPiece(_ result: SnapshotPieceResult) -> Self { .local(.snapshotPiece(result)) }
    static func snapshotInstalled(_ manifest: SnapshotManifest) -> Self { .local(.snapshotInstalled(manifest)) }
    static func streamStarted(
        _ peer: NodeID, _ id: StreamID, incarnation: Incarnation = Incarnation(rawValue: 0),
        versions: SupportedVersions? = nil, isWitness: Bool = false
    ) -> Self {
        .local(.streamStarted(peer, id, incarnation: incarnation, versions: versions, isWitness: isWitness))
    }
    static func streamEnded(_ peer: NodeID, _ id: StreamID, reason: String) -> Self {
        .local(.streamEnded(peer, id, reason: reason))
    }
    static func appendRead(_ append: ReadAppend) -> Self { .local(.appendRead(append)) }
    static var tick: Self { .local(.tick) }
    static func overslept(_ duration: Duration) -> Self { .local(.overslept(duration)) }
    static func paused(_ duration: Duration) -> Self { .local(.paused(duration)) }
    static var campaign: Self { .local(.campaign) }
}
