internal import NIOCore
package import Raft
package import RaftTransport

/// Connects a client to nodes. Tests provide their own implementation.
package protocol Connector: Sendable {
    /// - Throws: an ``RPCStatus`` whose `wasSent` is false.
    func connect(
        to endpoint: String, purpose: Purpose, timeout: Duration
    ) async throws(RPCStatus) -> any Channel
}

/// A connection for any number of concurrent calls.
package protocol Channel: AnyObject, Sendable {
    var isOpen: Bool { get }
    /// Why the connection has closed; nil while it is open, or if nothing is known.
    var failure: RPCStatus? { get }
    /// Whether the node has stopped answering.
    var isInDoubt: Bool { get }
    /// The shortest recent round trip to the node; nil if it was not measured.
    var roundTrip: Duration? { get }
    /// The id of the node; nil if it is not known.
    var node: NodeID? { get }
    func call(_ method: Method, _ request: [UInt8], timeout: Duration) async throws(RPCStatus) -> [UInt8]
    /// - Parameter endsInDoubt: whether the call fails as soon as ``isInDoubt`` becomes true. For calls that can be
    ///   repeated at another node.
    func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool
    ) async throws(RPCStatus) -> [UInt8]
    /// Opens a stream. `listener` receives its messages and its end, also if the stream cannot be opened.
    func openStream(_ method: Method, _ listener: any ClientStreamListener) -> any ClientStream
    func close() async
    /// The same connection for calls without a task; nil if it does not support them.
    var direct: (any DirectChannel)? { get }
    /// Returns a status of ``direct``, or of a call in a batch, with the endpoint by which this client knows the leader.
    func translated(_ status: RPCStatus) -> RPCStatus
    /// Runs `work` on the thread of the connection after this time, also if the connection ends. Without such a thread it
    /// runs `work` at once.
    func run(within time: Duration, _ work: @escaping @Sendable () -> Void)
}

extension Channel {
    package func run(within time: Duration, _ work: @escaping @Sendable () -> Void) { work() }
    package var direct: (any DirectChannel)? { nil }
    package func translated(_ status: RPCStatus) -> RPCStatus { status }
    package var failure: RPCStatus? { nil }
    package var roundTrip: Duration? { nil }
    package var node: NodeID? { nil }
    package func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool
    ) async throws(RPCStatus) -> [UInt8] {
        try await call(method, request, timeout: timeout)
    }
}

/// A connection that reports the outcome of a call in a callback, on the thread that received the answer.
package protocol DirectChannel: AnyObject, Sendable {
    /// `completion` is called once. A connection over the network never calls it from within this call.
    ///
    /// - Parameter endsInDoubt: as in ``Channel/call(_:_:timeout:endsInDoubt:)``.
    func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool,
        completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void)
    /// Runs `work` once the thread of the connection has finished what it is doing now.
    func inNextTurn(_ work: @escaping @Sendable () -> Void)
}

extension DirectChannel {
    package func inNextTurn(_ work: @escaping @Sendable () -> Void) { work() }
}

extension RPCConnection: Channel, DirectChannel {
    package var direct: (any DirectChannel)? { self }
    package var node: NodeID? { server.node }
}

/// Connects over TLS. The transport checks that the server is a node of the cluster in the client's certificate.
struct TLSConnector: Connector {
    let tls: TLSContext
    let group: any EventLoopGroup
    var generations: ClientGenerations?
    var members: MemberWatch?

    func connect(
        to endpoint: String, purpose: Purpose, timeout: Duration
    ) async throws(RPCStatus) -> any Channel {
        // A client that runs for long outlives the replacement of its certificate.
        tls.reloadIfChanged()
        let generations = generations?.watch(for: purpose)
        do {
            let connection = try await RPCConnection.connectEagerly(
                to: endpoint, tls: tls, purpose: purpose, on: group, timeout: timeout, generations: generations)
            connection.moveBeforeExpiry(reloads: true)
            if purpose == .client { members?.ask(connection, at: endpoint) }
            return connection
        } catch {
            generations?.failed(at: endpoint)
            if purpose == .client { members?.noteLoss(error) }
            throw error
        }
    }
}

/// The clock of a client. Tests provide their own, in which time passes faster.
package protocol ClientClock: Sendable {
    /// The time since a fixed point.
    var now: Duration { get }
    /// Sleeps before the next attempt of a call.
    ///
    /// - Throws: if the task is cancelled.
    func pause(_ duration: Duration) async throws
    /// Waits for a timeout that limits some other work. The caller cancels the task if that work ends first.
    ///
    /// - Throws: if the task is cancelled.
    func waitOut(_ duration: Duration) async throws
}

/// The time, the random numbers and the threads of a client. The simulator supplies its own.
package struct ClientRuntime: Sendable {
    package var clock: any ClientClock = SystemClock()
    /// From 0 up to 1.
    package var random: @Sendable () -> Double = { .random(in: 0..<1) }
    /// Nil for the default executor.
    package var executor: (any TaskExecutor)?

    package init() {}
}

struct SystemClock: ClientClock {
    private let start = ContinuousClock.now
    var now: Duration { ContinuousClock.now - start }
    func pause(_ duration: Duration) async throws { try await ContinuousClock().sleep(for: duration) }
    func waitOut(_ duration: Duration) async throws { try await pause(duration) }
}
