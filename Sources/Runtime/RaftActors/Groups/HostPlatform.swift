package import RaftStorage

/// The place where a ``GroupServer`` runs: a real process, or the simulator.
package protocol HostPlatform<Engine>: Sendable {
    associatedtype Engine: ServingEngine
    typealias MakeStandIn =
        @Sendable (any HostNetwork, any Loop, _ agreed: @escaping @Sendable () -> Void) -> DamagedHost

    /// Opens the directory and the listeners. After an error nothing is left open.
    ///
    /// - Parameter prepare: see `ProcessSettings.beginStart`.
    func open(_ settings: ProcessSettings, logger: Logger, prepare: (inout NodeStart) throws(RaftError) -> Void)
        async throws(RaftError) -> any HostResources

    /// Runs a stand-in for a host whose directory does not open, and returns whether it has agreed in time.
    func runStandIn(
        _ settings: ProcessSettings, reason: String, for time: Duration, logger: Logger, _ make: MakeStandIn
    ) async throws(RaftError) -> Bool

    /// Hears of the host before its program is checked.
    func assembled(_ server: GroupServer<Engine>)
}

/// The loops, the files and the network from which a ``GroupServer`` is assembled.
package protocol HostResources: Sendable {
    var services: any ProcessServices { get }
    /// Serves administrators, HTTP and metrics, and maintains the files. Nil in the simulator.
    var shared: SharedServices? { get }
    /// The settings of every replica.
    var template: Configuration { get }
    var loops: HostLoops { get }
    /// Returns a loop that runs the program's code for the calls of clients.
    var makeClientLoop: @Sendable () -> any Loop { get }
    /// For the host's own clients and effects.
    var runtime: ClientRuntime { get }
    /// Carries the messages of Raft.
    var network: any HostNetwork { get }
    /// Connects for all other calls between hosts.
    var dial: HostCalls.Dial { get }

    /// Offers a method to other hosts. Call it before the host starts.
    func serve(_ method: Method, _ handler: @escaping ServiceTable.Handler)
    /// Waits for a callback from one of the loops. Nil only if the simulator has killed the process, whose tasks must still end.
    func wait<Value: Sendable>(for begin: (@escaping @Sendable (Value) -> Void) -> Void) async -> Value?
    func close() async
}

extension HostResources {
    func connect(to host: NodeID, at address: String, timeout: Duration) async throws(RPCStatus) -> any MemberChannel {
        guard let result = await wait(for: { dial(host, address, timeout, $0) }) else {
            throw RPCStatus(.cancelled, "the host has stopped", wasSent: false)
        }
        return try result.get()
    }
}
