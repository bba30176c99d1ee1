/// Stands in for a connection over TLS to one process of a host.
///
/// Like a real one, it holds back what a partition keeps from arriving, falls into doubt, and then breaks. Besides, single
/// calls get stuck or are late, as they can within a host.
final class ServiceChannel: MemberChannel, DirectChannel, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private struct Call {
        let endsInDoubt: Bool
        let reply: HostCalls.Reply
    }

    private static let doubtTime = Duration.seconds(1)
    private static let keepaliveTime = Duration.seconds(6)

    private unowned let world: ServiceWorld
    private let caller: SimulatedTasks
    private let callee: ProcessLifetime
    private let loop: any Loop
    /// Nil once the connection is closed.
    private var service: DirectService?
    private var calls: [Int: Call] = [:]
    private var lastNumber = 0
    private var lastHeard: Instant

    init(from caller: SimulatedTasks, to host: SimulatedPlatform, _ service: DirectService, in world: ServiceWorld) {
        self.world = world
        self.caller = caller
        self.service = service
        callee = host.lifetime
        loop = host.loops.loop
        lastHeard = caller.now
    }

    var isOpen: Bool { service != nil && caller.lifetime.isAlive }
    var isInDoubt: Bool { caller.now - lastHeard > Self.doubtTime }
    var node: NodeID? { callee.node }
    var direct: (any DirectChannel)? { self }
    private var hasLink: Bool { world.wires.canCall(from: caller.lifetime.node, to: callee.node) }

    func inNextTurn(_ work: @escaping @Sendable () -> Void) { caller.later(0, work) }
    func run(within time: Duration, _ work: @escaping @Sendable () -> Void) { caller.later(time.nanoseconds, work) }

    func openStream(_ method: Method, _ listener: any ClientStreamListener) -> any ClientStream {
        preconditionFailure("no client of actors opens a stream")
    }

    // MARK: Calls

    func call(_ method: Method, _ request: [UInt8], timeout: Duration) async throws(RPCStatus) -> [UInt8] {
        try await call(method, request, timeout: timeout, endsInDoubt: false)
    }

    func call(_ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool) async throws(RPCStatus)
        -> [UInt8]
    {
        let answer = await caller.wait(isCancellable: true) {
            call(method, request, timeout: timeout, endsInDoubt: endsInDoubt, completion: $0)
        }
        guard let answer else { throw RPCStatus(.cancelled, "the caller cancelled") }
        return try answer.get()
    }

    func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool,
        completion: @escaping HostCalls.Reply
    ) {
        guard let number = begin(Call(endsInDoubt: endsInDoubt, reply: completion), timeout) else { return }
        let mishaps = world.calls.mishaps
        let inner = try? InGroupRequest(decoding: request)
        let answer: HostCalls.Reply = { [self] answer in
            if inner?.method == UInt32(ClientMethods.proposeBatch.id), losesAnswer(toBatch: answer) { return }
            travel(to: caller.lifetime, mishaps: mishaps) { [self] in end(number, answer) }
        }
        for copy in inner.flatMap(disturbed) ?? [request] { send(method, copy, timeout, mishaps: mishaps, answer) }
    }

    /// The steps of a backup reach some hosts much later than others.
    func call(_ method: Method, _ request: [UInt8], timeout: Duration, completion: @escaping HostCalls.Reply) {
        guard let number = begin(Call(endsInDoubt: false, reply: completion), timeout) else { return }
        let milliseconds: Int64 = method.id == PeerMethods.revocations.id ? 0 : world.pick([0, 0, 30, 250])
        caller.later(milliseconds * 1_000_000) { [self] in
            send(method, request, timeout, mishaps: 0) { [self] answer in
                travel(to: caller.lifetime, mishaps: 0) { [self] in end(number, answer) }
            }
        }
    }

    private func begin(_ call: Call, _ timeout: Duration) -> Int? {
        guard isOpen else {
            caller.later(0) {
                call.reply(.failure(RPCStatus(.unavailable, "the connection is closed", wasSent: false)))
            }
            return nil
        }
        lastNumber += 1
        calls[lastNumber] = call
        caller.later(timeout.nanoseconds + 1) { [self, number = lastNumber] in
            end(number, .failure(RPCStatus(.deadlineExceeded, "no answer in time")))
        }
        return lastNumber
    }

    private func send(
        _ method: Method, _ request: [UInt8], _ timeout: Duration, mishaps: Int, _ answer: @escaping HostCalls.Reply
    ) {
        guard let service else { return }
        travel(to: callee, mishaps: mishaps) { [loop, callee] in
            loop.post(Block { service.call(method, request, timeout: timeout) { if callee.isAlive { answer($0) } } })
        }
    }

    private func end(_ number: Int, _ answer: Result<[UInt8], RPCStatus>) {
        guard let call = calls.removeValue(forKey: number) else { return }
        call.reply(answer)
    }

    // MARK: Faults

    /// - Parameter mishaps: how many messages in 100 are lost, and how many are late.
    private func travel(to lifetime: ProcessLifetime, mishaps: Int, _ arrive: @escaping () -> Void) {
        guard !world.chance(mishaps) else { return }
        let delay = world.chance(mishaps) ? world.time(upTo: world.pick([100, 1500])) : world.wires.delay()
        world.scheduler.schedule(after: hasLink ? delay : 300_000_000, lifetime: lifetime) { [self] in
            if hasLink {
                arrive()
            } else if isOpen {
                travel(to: lifetime, mishaps: 0, arrive)
            }
        }
    }

    /// Repeats messages between actors, or leaves one out, as when a full node refuses one proposal of many.
    private func disturbed(_ request: InGroupRequest) -> [[UInt8]]? {
        let mishaps = world.calls.mishaps
        guard mishaps > 0, caller.lifetime.node != CallNetwork.clientID, request.caller.isEmpty,
            request.method == HostMethods.deliver.id, var delivery = try? DeliverRequest(decoding: request.request)
        else { return nil }
        for (at, batch) in delivery.batches.enumerated() where batch.entries.count > 1 && world.chance(mishaps) {
            let position = world.pick(Array(batch.entries.indices))
            delivery.batches[at].entries.remove(at: position)
            if !batch.histories.isEmpty { delivery.batches[at].histories.remove(at: position) }
        }
        var request = request
        request.request = delivery.encoded()
        return Array(repeating: request.encoded(), count: world.chance(mishaps) ? 2 : 1)
    }

    private func losesAnswer(toBatch answer: Result<[UInt8], RPCStatus>) -> Bool {
        guard world.calls.batchCounts != nil, let response = try? BatchResponse(decoding: answer.get()) else {
            return false
        }
        let isUnlucky = world.chance(25)
        let isLost = world.calls.batchCounts?.note(response.results, isLost: isUnlucky) == true
        if isLost { breakOff("the connection was reset") }
        return isLost
    }

    /// Does what the pings of a real connection do.
    func checkSilence() {
        guard isOpen else { return breakOff("the caller has ended") }
        if hasLink, !callee.isAlive { return breakOff("the connection was reset") }
        if hasLink, !callee.isPaused { lastHeard = caller.now }
        if caller.now - lastHeard > Self.keepaliveTime { return breakOff("the host does not answer") }
        if isInDoubt { fail(calls.filter(\.value.endsInDoubt), "the host does not answer") }
    }

    func close() { breakOff("the connection is closed") }

    private func breakOff(_ reason: String) {
        service = nil
        fail(calls, reason)
    }

    private func fail(_ failed: [Int: Call], _ reason: String) {
        for number in failed.keys { calls[number] = nil }
        guard caller.lifetime.isAlive else { return }
        for call in failed.valuesByKey { caller.later(0) { call.reply(.failure(RPCStatus(.unavailable, reason))) } }
    }
}
