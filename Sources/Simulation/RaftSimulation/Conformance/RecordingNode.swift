internal import Raft
internal import RaftPlatform

/// Stands for a node towards a transport that is being checked, and records its callbacks.
final class RecordingNode: PeerReceiver {
    struct Arrival: Sendable {
        let request: HeldRequest
        let path: any ReplyPath
    }

    private struct State: Sendable {
        var admission = Admission.accepted
        var hellos: [Hello] = []
        var arrivals: [Arrival] = []
        var wasRefused = false
        var isStopped = false
        /// The thread that is in a call into the transport.
        var callingThread: UInt?
        var mistake: String?
    }

    let hello: Hello
    let transport: any Transport
    let address: String
    private let state = Locked(State())

    private init(_ id: NodeID, _ transport: any Transport, at address: String) {
        hello = SampleMessages.hello(of: id)
        self.transport = transport
        self.address = address
    }

    static func start(_ id: NodeID, in place: TransportConformance.Place) async throws -> RecordingNode {
        let (transport, address) = try await place.open(id)
        let node = RecordingNode(id, transport, at: address)
        try node.call { try transport.start(node) }
        return node
    }

    /// The node's answer to every hello.
    var admission: Admission {
        get { state.withLock { $0.admission } }
        set { state.withLock { $0.admission = newValue } }
    }
    /// The hellos that the node was asked to admit.
    var hellos: [Hello] { state.withLock { $0.hellos } }
    var arrivals: [Arrival] { state.withLock { $0.arrivals } }
    /// Whether a probe has reported that nothing listens.
    var wasRefused: Bool { state.withLock { $0.wasRefused } }
    /// The first callback that broke a rule.
    var mistake: String? { state.withLock { $0.mistake } }

    func hasReceived(_ request: PeerRequest) -> Bool { arrivals.map(\.request).contains(HeldRequest(request)) }

    /// Whether this is the node's hello, apart from what a transport adds to it.
    func isDescribed(by other: Hello) -> Bool {
        var other = other
        other.takesForwardedBatches = false
        return other == hello
    }

    // MARK: Calls into the transport

    /// Makes a call into the transport, during which this thread must make no callback.
    func call<Result>(_ body: () throws -> Result) rethrows -> Result {
        state.withLock { $0.callingThread = raft_thread_id() }
        defer { state.withLock { $0.callingThread = nil } }
        return try body()
    }

    func probe(_ other: RecordingNode) {
        call {
            transport.probe(other.hello.node, at: other.address) { [self] in
                noteCallback("refused")
                state.withLock { $0.wasRefused = true }
            }
        }
    }

    /// Stops the transport, unless that was done before.
    func stop() {
        let wasStopped = state.withLock { exchange(&$0.isStopped, with: true) }
        if !wasStopped { call { transport.stop() } }
    }

    // MARK: Callbacks

    func admit(_ hello: Hello) -> Admission {
        noteCallback("admit")
        state.withLock { $0.hellos.append(hello) }
        return admission
    }

    func receive(_ request: PeerRequest, reply: any ReplyPath) {
        noteCallback("receive")
        let arrival = Arrival(request: HeldRequest(request), path: reply)
        state.withLock { $0.arrivals.append(arrival) }
    }

    func connectionBroke(from peer: NodeID) { noteCallback("connectionBroke") }

    func noteCallback(_ name: String) {
        guard state.withLock({ $0.callingThread }) == raft_thread_id() else { return }
        noteMistake("`\(name)` was called during a call into the transport; make the callback later")
    }

    func noteMistake(_ text: String) { state.withLock { $0.mistake = $0.mistake ?? text } }
}
