internal import Raft
internal import RaftKeyValue

/// Tells a node when its state uses the reserve on a full disk. The state exists before its node.
final class ReserveWatch: Sendable {
    private struct State {
        weak var node: RaftNode<KeyValueMachine>?
        var shortage: RaftError?
    }
    private let state = Locked(State())

    func set(_ node: RaftNode<KeyValueMachine>) {
        let shortage = state.withLock { state in
            state.node = node
            return state.shortage
        }
        if shortage != nil { node.noteReserve(shortage) }
    }

    func note(_ shortage: RaftError?) {
        let node = state.withLock { state in
            state.shortage = shortage
            return state.node
        }
        node?.noteReserve(shortage)
    }
}
