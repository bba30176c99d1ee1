package import CoreMetrics
package import RaftProtocol
package import RaftTransport

/// What a state machine adds to the services of its node.
package struct MachineServices: Sendable {
    package var clients = ServiceTable()
    /// Further methods for administrators.
    package var admin = ServiceTable()
    /// Nil unless the node runs an application.
    package var application: (@Sendable () -> ApplicationStatus?)?
    /// Nil unless the node has keys and values.
    package var access: (any AccessSource)?
    /// Returns metrics, by their names without `raft_`.
    package var gauges: @Sendable () -> [String: Double] = { [:] }

    package init() {}
}

/// Provides a node's permissions for its status and its metrics.
package protocol AccessSource: Sendable {
    /// Empty while the node does not know them.
    func encoded() -> [UInt8]
    func record(in backend: any MetricsFactory)
}
