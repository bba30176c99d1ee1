package import Raft
internal import RaftStorage

extension NodeServer {
    /// The node's data, if a new program can be tried on it. Use it before the node is made.
    ///
    /// A node gets only one initial state, so this needs a state that can be copied.
    ///
    /// - Parameter configuration: the result of ``checkingReplay(_:)``.
    package func storedReplicas<Machine: StateMachine>(_ initial: Machine, _ configuration: Configuration)
        -> [StoredReplica<Machine>]
    {
        guard CodedState.of(initial)?.holdsObjects == false, recovered.last != .zero,
            let check = configuration.environment.replayCheck,
            ServingMarks(in: shared.directory.path).doubtAboutSnapshots == nil
        else { return [] }
        let replica = StoredReplica<Machine>(group: nil, settings: configuration, check: check) { [self] in
            try TrialReplay(log: log, recovered: recovered, store: InspectedSnapshots(directory: shared.directory))
        } machine: {
            // It holds no objects, so the copy shares nothing.
            nonisolated(unsafe) let copy = initial
            return copy
        }
        return [replica]
    }
}
