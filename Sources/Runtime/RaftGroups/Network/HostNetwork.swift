package import Raft

/// The connections between hosts: mutual TLS, or the simulator's. Everything is called on the host's loop, and no callback
/// is made during a call.
package protocol HostNetwork: Sendable {
    /// Begins to accept connections. The network has checked the identity of the host that it names.
    func start(accepting: @escaping @Sendable (NodeID, any HostChannel) -> any HostListener)
    /// Opens a connection. `listener` hears that it is open, or that it has ended.
    func dial(_ host: NodeID, at address: String, _ listener: any HostListener)
    /// As ``Transport/probe(_:at:refused:)``, on the host's loop.
    func probe(_ host: NodeID, at address: String, refused: @escaping @Sendable () -> Void)
}

/// A connection with two lanes, each in order. A message arrives once, or the connection ends.
package protocol HostChannel: AnyObject, Sendable {
    /// - Parameter isBulk: whether to use the lane that does not delay the other one.
    func send(_ messages: [HostMessage], isBulk: Bool)
    /// The listener hears nothing more.
    func close(_ reason: String)
    /// Whether so many replies wait in the bulk lane that no forwarded writes may be taken. False by default.
    var isBacklogged: Bool { get }
}

extension HostChannel {
    package var isBacklogged: Bool { false }
}

package protocol HostListener: AnyObject, Sendable {
    func opened(_ connection: any HostChannel)
    func received(_ messages: [HostMessage], isBulk: Bool)
    /// - Parameter isBroken: whether the connection ended without a goodbye, as when a process is killed.
    func ended(_ reason: String, isBroken: Bool)
}
