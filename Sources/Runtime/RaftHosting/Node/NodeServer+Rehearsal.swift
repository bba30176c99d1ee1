internal import Logging
package import Raft
internal import RaftStorage

extension NodeServer {
    /// Runs the `Rehearsal` of an application. Call it before the node is made; it blocks.
    ///
    /// A node gets only one initial state, so this needs a state that can be copied.
    ///
    /// - Parameter configuration: the result of ``checkingReplay(_:)``.
    package func rehearse<Machine: StateMachine>(_ initial: Machine, _ configuration: Configuration) throws(RaftError) {
        guard Machine.machineHooks != nil, CodedState.of(initial)?.holdsObjects == false, recovered.last != .zero,
            let check = configuration.environment.replayCheck,
            configuration.environment.traps?.stops(configuration.cluster) != true,
            ServingMarks(in: shared.directory.path).doubtAboutSnapshots == nil,
            let replay = try? TrialReplay(
                log: log, recovered: recovered, store: InspectedSnapshots(directory: shared.directory))
        else { return }
        try Rehearsal<Machine>(replay, settings: configuration, logger: logger).run(after: check) {
            // It holds no objects, so the copy shares nothing.
            nonisolated(unsafe) let copy = initial
            return copy
        }
    }
}
