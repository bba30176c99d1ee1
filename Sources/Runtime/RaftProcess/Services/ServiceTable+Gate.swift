package import Raft
internal import RaftProtocol
package import RaftTransport

extension ServiceTable {
    /// The methods that show nothing of the state, and with which operators see and mend a cluster.
    private static let alwaysServed = [
        ClientMethods.status, ClientMethods.changeMembership, ClientMethods.transferLeadership,
        ClientMethods.reloadCertificates, ClientMethods.requestBackupTurn, ClientMethods.pushSnapshot,
        ClientMethods.addRevocations, ClientMethods.readRevocations, ClientMethods.acceptState,
        ClientMethods.resumeWrites,
    ]

    /// The same methods, which answer "unavailable" while the node must not serve.
    package func behind(_ gate: ServingGate) -> ServiceTable {
        behind(gate, except: Self.alwaysServed) { RPCStatus($0) }
    }
}
