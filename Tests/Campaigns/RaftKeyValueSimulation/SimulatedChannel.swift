internal import Raft
internal import RaftCampaigns
internal import RaftClient
internal import RaftTransport

/// A connection between a client and one process of a node.
final class SimulatedChannel: Channel, DirectChannel, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the simulation's scheduler.
    let client: Int
    let host: KeyValueProcess
    let running: KeyValueProcess.Running
    private let network: ClientNetwork
    private(set) var isOpen = true
    /// The arrival time of the newest message in each direction.
    private var arrivals = (there: Int64(0), back: Int64(0))
    /// The calls in progress with their start times, oldest first.
    private var calls: [(number: Int, since: Int64, end: (RPCStatus) -> Void)] = []
    private var callCount = 0
    private var streams: [SimulatedStream] = []
    /// The last read and its answer, to simulate `readsOldAnswer`.
    private var lastRead: (request: [UInt8], answer: [UInt8])?

    init(_ network: ClientNetwork, client: Int, host: KeyValueProcess, running: KeyValueProcess.Running) {
        self.network = network
        self.client = client
        self.host = host
        self.running = running
    }

    /// Whether a call has been waiting for more than a second.
    var isInDoubt: Bool { calls.first.map { network.now - $0.since > 1_000_000_000 } ?? false }

    /// Runs `body` at the node, in order with all other messages to it.
    func send(_ body: @escaping @Sendable () -> Void) {
        guard isOpen else { return }
        if network.breaks() { return network.sever(self, "connection lost") }
        arrivals.there = max(arrivals.there + 1, network.now + network.delay(client, host.id))
        network.later(arrivals.there - network.now) { [self] in
            guard isOpen, running.lifetime.isAlive else { return }
            running.loop.post(Block(body))
        }
    }

    /// Runs `body` at the client, in order with all other messages to it.
    func sendBack(_ body: @escaping @Sendable () -> Void) {
        guard isOpen, running.lifetime.isAlive else { return }
        if network.breaks() {
            // Not at once: the sender may be in the middle of an operation.
            return network.later(0) { [self] in network.sever(self, "connection lost on the way back") }
        }
        arrivals.back = max(arrivals.back + 1, network.now + network.delay(client, host.id))
        network.later(arrivals.back - network.now) { [self] in if isOpen { body() } }
    }

    func call(_ method: Method, _ request: [UInt8], timeout: Duration) async throws(RPCStatus) -> [UInt8] {
        let result: Result<[UInt8], RPCStatus> = await network.wait { done in
            call(method, request, timeout: timeout, endsInDoubt: false, completion: done)
        } cancelled: {
            .failure(RPCStatus(.cancelled, "the simulation has ended"))
        }
        return try result.get()
    }

    var direct: (any DirectChannel)? { self }
    func inNextTurn(_ work: @escaping @Sendable () -> Void) { run(within: .microseconds(100), work) }
    func run(within time: Duration, _ work: @escaping @Sendable () -> Void) { network.later(time.nanoseconds, work) }

    func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool,
        completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) {
        guard isOpen else {
            return inNextTurn {
                completion(.failure(RPCStatus(.unavailable, "the connection is closed", wasSent: false)))
            }
        }
        callCount += 1
        let done = { @Sendable [self, number = callCount] (result: Result<[UInt8], RPCStatus>) in
            guard let position = calls.firstIndex(where: { $0.number == number }) else { return }
            calls.remove(at: position)
            // Sending can break the connection, and a real one never completes a call from within it.
            network.later(0) { completion(result) }
        }
        calls.append((callCount, network.now, { done(.failure($0)) }))
        network.later(timeout.nanoseconds) {
            done(.failure(RPCStatus(.deadlineExceeded, "no answer within \(timeout)")))
        }
        send { [self] in
            if method.id == ClientMethods.writeBatch.id { network.groundTruth.tally.met(.writesBatched) }
            running.service.call(method, request, timeout: timeout) { [self] answer in
                let told = Lying.answer(answer, to: method, request, network.lie, last: &lastRead)
                sendBack { done(told) }
            }
        }
    }

    func openStream(_ method: Method, _ listener: any ClientStreamListener) -> any ClientStream {
        let stream = SimulatedStream(self, network, method, listener)
        // Register the stream before it sends anything, because that may break the connection.
        streams.append(stream)
        stream.begin()
        return stream
    }

    func left(_ stream: SimulatedStream) { streams.removeAll { $0 === stream } }

    func close() async {
        guard isOpen else { return }
        network.closed(self)
        broke(RPCStatus(.cancelled, "the client is closed"))
    }

    /// Breaks the connection at both ends.
    func broke(_ status: RPCStatus) {
        guard isOpen else { return }
        isOpen = false
        for call in calls { call.end(status) }
        let gone = streams
        streams = []
        for stream in gone { stream.broke(status) }
    }
}

/// A stream on a simulated connection.
final class SimulatedStream: ClientStream, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the simulation's scheduler.
    private let channel: SimulatedChannel
    private let network: ClientNetwork
    private let method: Method
    private var listener: (any ClientStreamListener)?
    /// The server's end of the stream, after it was opened.
    private var server: DirectStream?
    private var lying = Lying.Stream()
    /// The number of messages in transit in both directions, and the time when the last one arrived.
    private var underWay = 0
    private var lastArrival: Int64 = 0
    private var hasBegun = false
    private var hasSent = false
    /// The maximum time of a response at either end in nanoseconds, unless that end is stopped.
    private static let turn: Int64 = 100_000_000

    init(
        _ channel: SimulatedChannel, _ network: ClientNetwork, _ method: Method, _ listener: any ClientStreamListener
    ) {
        self.channel = channel
        self.network = network
        self.method = method
        self.listener = listener
    }

    func begin() {
        guard channel.isOpen else {
            network.later(0) { [self] in broke(RPCStatus(.unavailable, "the connection is closed", wasSent: false)) }
            return
        }
        channel.send { [self] in open() }
    }

    private func open() {
        network.groundTruth.tally.met(.streamOpened)
        server = channel.running.service.open(method) { [self] message in
            for message in lying.messages(message, network.lie) {
                underWay += 1
                channel.sendBack { [self] in
                    arrived()
                    listener?.received(message)
                }
            }
        } end: { [self] status in
            // The simulated clients stay far below the limit of watches, which has the same code.
            if status?.code == .resourceExhausted { endedAsSlow() }
            channel.sendBack { [self] in
                channel.left(self)
                listener.take()?.ended(status)
            }
        }
    }

    private func arrived() {
        underWay -= 1
        lastArrival = network.now
    }

    private func endedAsSlow() {
        network.groundTruth.tally.met(.watchEndedAsSlow)
        // A client that has given up the watch, or that is waiting for a message in transit, may rightly count as slow.
        guard listener != nil, underWay == 0, network.now - lastArrival > Self.turn,
            let since = network.group.watching[channel.client + 1]?.waitsSince, network.now - since > Self.turn
        else { return }
        network.groundTruth.fail(
            "L11",
            "watch \(channel.client + 1) was ended as too slow by node \(channel.host.id), although it had handled everything by \(LeaseGroundTruth.text(since))"
        )
    }

    /// Handles the first message of a watch when it arrives at the node.
    private func begins(_ message: [UInt8]) {
        guard !hasBegun, let request = try? WatchRequest(decoding: message) else { return }
        hasBegun = true
        let number = channel.client + 1
        guard let watching = network.group.watching[number] else { return }
        if request.position != nil, watching.hasTold, watching.node.map({ $0 != channel.host.id }) ?? false {
            network.groundTruth.tally.met(.watchResumedElsewhere)
        }
        network.group.watching[number]?.node = channel.host.id
    }

    func send(_ message: [UInt8]) {
        let isLost = hasSent && network.lie == .losesReports
        hasSent = true
        if isLost { return }
        underWay += 1
        channel.send { [self] in
            arrived()
            begins(message)
            server?.deliver(lying.asked(message, network.lie, compacted: channel.running.compacted))
        }
    }

    func cancel() {
        guard listener.take() != nil else { return }
        channel.left(self)
        channel.send { [self] in server?.leave(RPCStatus(.cancelled, "the caller cancelled")) }
    }

    func broke(_ status: RPCStatus) {
        listener.take()?.ended(status)
        // A running node notices it, too.
        guard channel.running.lifetime.isAlive, let server else { return }
        channel.running.loop.post(Block { server.leave(status) })
    }
}
