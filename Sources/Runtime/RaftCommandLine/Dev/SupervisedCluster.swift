/// What a ``DevSupervisor`` must know about the program that it runs.
package protocol SupervisedCluster: Sendable {
    associatedtype State: Sendable

    var layout: DevLayout { get }
    /// The name that the program puts before its errors.
    var program: String { get }
    /// Environment variables to replace for the nodes.
    var variables: [String: String] { get }

    /// Waits until the cluster serves clients and the nodes answer.
    ///
    /// - Parameter node: the only node that must answer; nil means all.
    func untilReady(node: Int?) async throws -> State
    /// The node to stop last; nil if there is none, or no node answers quickly.
    func currentLeader() async -> Int?
    func leader(in state: State) -> Int?
    /// The text for a cluster that has become ready.
    func report(_ state: State, processes: [Int: Int32], restarts: Bool) -> String
    /// The message for a node that is ready again after a restart.
    func report(_ state: State, back node: Int, process: Int32) -> String
    /// Called before the nodes start. Returns work that runs until they have stopped.
    func prepareWatch() throws -> @Sendable () async -> Void
}

extension SupervisedCluster {
    package func prepareWatch() -> @Sendable () async -> Void { {} }
}
