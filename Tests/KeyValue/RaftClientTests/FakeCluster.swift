import Raft
import RaftTransport

@testable import RaftClient

/// A cluster of nodes made of closures, with a clock that jumps forward whenever a client pauses.
final class FakeCluster: Connector, ClientClock {
    typealias Serve = @Sendable (FakeStream) -> Void
    typealias Answer = @Sendable (_ method: Method, _ request: [UInt8], _ call: Int) throws(RPCStatus) -> [UInt8]

    private struct State {
        var now: Duration = .zero
        var answers: [String: Answer] = [:]
        var serves: [String: Serve] = [:]
        var unreachable: [String: RPCStatus] = [:]
        var lateRefusals: [String: RPCStatus] = [:]
        var asked: [String] = []
        var connected: [String] = []
        var pauses: [Duration] = []
        var callTimeouts: [Duration] = []
        var open: [FakeChannel] = []
        var stalled: Set<String> = []
        var doubted: Set<String> = []
        var distances: [String: Duration] = [:]
        var stalledCount = 0
        var waits: Set<Int> = []
        var lastWait = 0
    }
    private let state = Locked(State())

    var now: Duration { state.withLock { $0.now } }
    /// The endpoints of all calls in order.
    var asked: [String] { state.withLock { $0.asked } }
    var connected: [String] { state.withLock { $0.connected } }
    var pauses: [Duration] { state.withLock { $0.pauses } }
    var callTimeouts: [Duration] { state.withLock { $0.callTimeouts } }

    func pause(_ duration: Duration) async throws {
        try Task.checkCancellation()
        state.withLock {
            $0.now += duration
            $0.pauses.append(duration)
        }
    }

    /// Waits until this clock has moved on. Only other callers move it.
    func waitOut(_ duration: Duration) async throws {
        let (wait, end) = state.withLock { state in
            state.lastWait += 1
            return (state.lastWait, state.now + duration)
        }
        @Sendable func leave() { state.withLock { _ = $0.waits.remove(wait) } }
        defer { leave() }
        // A cancelled wait must not count until its task runs again: a test would take it for the next caller's.
        try await withTaskCancellationHandler {
            state.withLock { if !Task.isCancelled { $0.waits.insert(wait) } }
            while now < end { try await Task.sleep(for: .milliseconds(1)) }
        } onCancel: {
            leave()
        }
    }

    /// The number of callers waiting for something that others wait for as well.
    var waitingOut: Int { state.withLock { $0.waits.count } }

    /// Makes connections to this node, or calls of this method, hang until `endStall`.
    func stall(_ what: String) { state.withLock { _ = $0.stalled.insert(what) } }
    func endStall(_ what: String) { state.withLock { _ = $0.stalled.remove(what) } }

    /// Sets whether this node currently does not respond.
    func doubt(_ endpoint: String, _ isDoubted: Bool = true) {
        state.withLock { if isDoubted { $0.doubted.insert(endpoint) } else { $0.doubted.remove(endpoint) } }
    }
    fileprivate func doubts(_ endpoint: String) -> Bool { state.withLock { $0.doubted.contains(endpoint) } }

    /// Sets the measured round trip to a node.
    func measure(_ endpoint: String, _ roundTrip: Duration) { state.withLock { $0.distances[endpoint] = roundTrip } }
    fileprivate func distance(_ endpoint: String) -> Duration? { state.withLock { $0.distances[endpoint] } }

    /// The number of calls that hang.
    var stalledCount: Int { state.withLock { $0.stalledCount } }

    fileprivate func passStall(_ what: String) async {
        guard state.withLock({ $0.stalled.contains(what) }) else { return }
        state.withLock { $0.stalledCount += 1 }
        defer { state.withLock { $0.stalledCount -= 1 } }
        while state.withLock({ $0.stalled.contains(what) }) { try? await Task.sleep(for: .milliseconds(1)) }
    }

    func node(_ endpoint: String, _ answer: @escaping Answer) {
        state.withLock {
            $0.unreachable[endpoint] = nil
            $0.answers[endpoint] = answer
        }
    }

    /// Sets how this node handles a stream after the first message.
    func streams(_ endpoint: String, _ serve: @escaping Serve) { state.withLock { $0.serves[endpoint] = serve } }

    fileprivate func serve(_ endpoint: String) -> Serve? { state.withLock { $0.serves[endpoint] } }

    func unreachable(_ endpoint: String, _ code: RPCStatus.Code = .unavailable, _ message: String = "refused") {
        state.withLock { $0.unreachable[endpoint] = RPCStatus(code, message, wasSent: false) }
    }

    /// Makes connections to this node open, and close before they are used.
    func refuseLate(_ endpoint: String, _ message: String) {
        state.withLock { $0.lateRefusals[endpoint] = RPCStatus(.unauthenticated, message, wasSent: false) }
    }
    fileprivate func lateRefusal(_ endpoint: String) -> RPCStatus? { state.withLock { $0.lateRefusals[endpoint] } }

    /// Breaks every connection, or those to one node.
    func disconnect(_ endpoint: String? = nil) {
        let open = state.withLock { state in
            let ended = state.open.filter { endpoint == nil || $0.endpoint == endpoint }
            state.open.removeAll { endpoint == nil || $0.endpoint == endpoint }
            return ended
        }
        for channel in open { channel.isBroken.withLock { $0 = true } }
    }

    func connect(to endpoint: String, purpose: Purpose, timeout: Duration) async throws(RPCStatus) -> any Channel {
        await passStall(endpoint)
        let problem: RPCStatus? = state.withLock { state in
            state.connected.append(endpoint)
            // Each attempt takes a moment, so that a client that never pauses still reaches its deadline.
            state.now += .milliseconds(1)
            return state.unreachable[endpoint]
        }
        if let problem { throw problem }
        let channel = FakeChannel(endpoint: endpoint, cluster: self)
        state.withLock { $0.open.append(channel) }
        return channel
    }

    fileprivate func answer(
        _ endpoint: String, _ method: Method, _ request: [UInt8], _ timeout: Duration
    ) throws(RPCStatus) -> [UInt8] {
        let (answer, count) = state.withLock { state in
            state.now += .milliseconds(1)
            state.asked.append(endpoint)
            state.callTimeouts.append(timeout)
            return (state.answers[endpoint], state.asked.count)
        }
        guard let answer else { throw RPCStatus(.unavailable, "nobody here", wasSent: true) }
        return try answer(method, request, count)
    }

    /// Moves the clock forward, as a slow call would.
    func pass(_ duration: Duration) { state.withLock { $0.now += duration } }

    func client(
        _ endpoints: [String] = ["a", "b", "c"], timeout: Duration = .seconds(5), spreadsReads: Bool = false,
        forwardsWrites: Bool = false
    ) -> KeyValueClient {
        var options = RaftClientOptions()
        options.usesSessions = false
        options.spreadsReads = spreadsReads
        options.forwardsWrites = forwardsWrites
        options.timeout = timeout
        return KeyValueClient(
            CallRouter(endpoints: endpoints, connector: self, options: options, clock: self, random: { 0.5 }))
    }
}

final class FakeChannel: Channel, DirectChannel {
    let endpoint: String
    let cluster: FakeCluster
    let isBroken = Locked(false)

    init(endpoint: String, cluster: FakeCluster) {
        self.endpoint = endpoint
        self.cluster = cluster
    }

    var isOpen: Bool { isBroken.withLock { !$0 } }
    /// A late refusal arrives just after the first look at this.
    var failure: RPCStatus? {
        guard let refusal = cluster.lateRefusal(endpoint) else { return nil }
        return isBroken.withLock { exchange(&$0, with: true) } ? refusal : nil
    }
    var isInDoubt: Bool { cluster.doubts(endpoint) }
    var roundTrip: Duration? { cluster.distance(endpoint) }
    var node: NodeID? { UInt64(endpoint).map { NodeID($0) } }
    func call(_ method: Method, _ request: [UInt8], timeout: Duration) async throws(RPCStatus) -> [UInt8] {
        if method == ClientMethods.writeBatch { return try await split(WriteBatchRequest(decoding: request), timeout) }
        await cluster.passStall(method.name)
        guard isOpen else { throw RPCStatus(.unavailable, "closed", wasSent: false) }
        return try cluster.answer(endpoint, method, request, timeout)
    }
    /// Concurrent writes may meet in a batch by chance. The nodes see them one by one.
    private func split(_ batch: WriteBatchRequest, _ timeout: Duration) async -> [UInt8] {
        var response = BatchResponse(results: [])
        for request in batch.requests {
            do throws(RPCStatus) {
                response.results.append(.success(try await call(batch.method, Array(request), timeout: timeout)))
            } catch {
                response.results.append(.failure(error))
            }
        }
        return response.encoded()
    }
    var direct: (any DirectChannel)? { self }
    func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool,
        completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) {
        Task {
            do throws(RPCStatus) {
                completion(.success(try await call(method, request, timeout: timeout)))
            } catch {
                completion(.failure(error))
            }
        }
    }
    func openStream(_ method: Method, _ listener: any ClientStreamListener) -> any ClientStream {
        FakeStream(listener, cluster.serve(endpoint))
    }
    func close() async { isBroken.withLock { $0 = true } }
}

/// A stream at a node that is made of a closure.
final class FakeStream: ClientStream {
    private struct State {
        var messages: [[UInt8]] = []
        var isCancelled = false
    }
    private let state = Locked(State())
    private let listener: any ClientStreamListener
    private let serve: FakeCluster.Serve?

    init(_ listener: any ClientStreamListener, _ serve: FakeCluster.Serve?) {
        self.listener = listener
        self.serve = serve
    }

    func send(_ message: [UInt8]) {
        let count = state.withLock { state in
            state.messages.append(message)
            return state.messages.count
        }
        guard count == 1 else { return }
        if let serve { serve(self) } else { end(RPCStatus(.unavailable, "nobody here")) }
    }
    func cancel() { state.withLock { $0.isCancelled = true } }

    var isCancelled: Bool { state.withLock { $0.isCancelled } }
    var request: WatchRequest? { state.withLock { $0.messages.first }.flatMap { try? WatchRequest(decoding: $0) } }
    /// The number of processed bytes that the caller reported last.
    var reported: UInt64 {
        let last = state.withLock { $0.messages.count > 1 ? $0.messages.last : nil }
        return last.flatMap { try? WatchProgress(decoding: $0).takenBytes } ?? 0
    }

    func give(_ message: [UInt8]) { listener.received(message) }
    func end(_ status: RPCStatus?) { listener.ended(status) }
}

/// Waits until the condition holds. A test that waits in vain ends at its time limit.
func until(_ isSo: () -> Bool) async throws {
    while !isSo() { try await Task.sleep(for: .milliseconds(1)) }
}

extension RPCStatus {
    static func notLeader(_ id: UInt64? = nil, at address: String? = nil) -> RPCStatus {
        RPCStatus(
            RaftError(
                .notLeader, "not the leader in term 9",
                leader: id.map { LeaderHint(id: NodeID($0), address: address) }))
    }
}
