internal import Logging
internal import Raft
internal import RaftKeyValue
internal import RaftKeyValueModel

/// Stops a node whose key-value state is damaged. A leader hands over first.
final class DamageResponse: Sendable {
    private struct State {
        weak var node: RaftNode<KeyValueMachine>?
        var error: RaftError?
    }

    private let state = Locked(State())
    private let logger: Logger

    init(logger: Logger) { self.logger = logger }

    /// Nil if no damage was found.
    var error: RaftError? { state.withLock { $0.error } }

    /// The state machine exists before its node.
    func set(_ node: RaftNode<KeyValueMachine>) { state.withLock { $0.node = node } }

    func note(_ damage: DamagedState) {
        logger.error("\(damage)")
        let node = state.withLock { state in
            state.error = RaftError(.corrupt, damage.description)
            return state.node
        }
        node?.stop { _ in }
    }
}

extension RaftError {
    /// The error for a client whose read of the state has failed. After damage, it tries another node.
    init(reading error: any Error) {
        if let denied = error as? AccessDenied {
            self.init(.notAuthorized, denied.reason)
            return
        }
        self = error is DamagedState ? RaftError(.stopped, "\(error)") : RaftError(error, or: .stateMachine)
    }
}
