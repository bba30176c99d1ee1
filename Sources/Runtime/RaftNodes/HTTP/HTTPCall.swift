internal import NIOCore
internal import RaftPlatform
internal import RaftProcess
internal import RaftTransport

/// An admitted request: translates its body and its results under the rules for traps, and answers it.
///
/// After a trap in that coding, the process waits two seconds before it ends, so that the others hear of the quarantine.
/// The same request at another process within that time may end that one too.
///
/// The translation uses the types of this process's release. During a rollout, an old one answers a new name with 404,
/// and a new field with 400. It leaves new fields out of a result, and answers with 500 if the result has a new case.
final class HTTPCall: Sendable {
    let request: JSONRequest
    let executor: (any TaskExecutor)?
    let hasLargeBody: Bool
    /// Nil for a single result.
    let stream: EventStream?
    /// A stream does not keep it.
    private let body: Locked<[UInt8]>
    private let bodyHash: UInt64
    /// Nil once the call is answered. A second answer would be taken for that of the connection's next request.
    private let slot: Locked<CallSlot?>
    private let connection: AcceptedConnection
    private let monitor: CallMonitor?
    private let answers: AnswerQueue<JSONAnswer>
    private let arrival = NIODeadline.now()

    init(
        _ request: JSONRequest, body: [UInt8], slot: CallSlot, on connection: AcceptedConnection,
        executor: (any TaskExecutor)?, monitor: CallMonitor?, answers: AnswerQueue<JSONAnswer>
    ) {
        self.request = request
        self.body = Locked(body)
        bodyHash = StableHash.fnv(body)
        self.slot = Locked(slot)
        self.connection = connection
        self.executor = executor
        self.monitor = monitor
        self.answers = answers
        hasLargeBody = body.count > MemoryShare.smallBytes
        stream = request.isStream ? EventStream() : nil
    }

    var caller: Principal { connection.principal }
    var subject: TrapSubject { request.call.subject(request.id, bodyHash) }

    // MARK: The program's code

    /// Returns the command or query as replicas take it. Call it once.
    func encode(_ traps: ReplicaTraps?) throws -> [UInt8] {
        if hasLargeBody, NIODeadline.now() > arrival + request.timeout.timeAmount {
            throw HTTPFailure(
                .overloaded, "the body has waited for other large ones until its timeout; send fewer at once")
        }
        if let hold = traps?.refusal(of: subject) { throw HTTPFailure(.held, hold.message) }
        let json = body.withLock { exchange(&$0, with: []) }
        return try run(traps, byteCount: json.count, isApplied: false) {
            try request.call.encode(json: json, id: request.id, key: request.key)
        }
    }

    func json(of result: [UInt8], _ traps: ReplicaTraps?) throws -> String {
        let isApplied = !request.call.isQuery
        do {
            // Streams at other processes get the same answer at this moment.
            return try run(traps, byteCount: result.count, isApplied: isApplied, isEverywhere: request.isStream) {
                try request.call.decodeResult(result)
            }
        } catch {
            throw error as? HTTPFailure
                ?? HTTPFailure(.lostResult, "the result cannot be shown as JSON: \(error)", mayHaveApplied: isApplied)
        }
    }

    private func run<Value>(
        _ traps: ReplicaTraps?, byteCount: Int, isApplied: Bool, isEverywhere: Bool = false, _ body: () throws -> Value
    ) throws -> Value {
        guard let traps else { return try body() }
        return try traps.run(
            { [self] in subject.from(caller.uri) },
            refuse: { [self] hold in
                // A repetition may reach any host, and those without a replica hear of the hold only by `HoldExchange`.
                _ = usleep(UInt32(HoldExchange.interval * 4 / .microseconds(1)))
                fail(HTTPFailure(.held, hold.message, mayHaveApplied: isApplied))
            },
            isEverywhere: isEverywhere, blocksReplica: false, progress: CodingAllowance(byteCount: byteCount), body)
    }

    // MARK: Answers

    func succeed(_ json: String) {
        guard end(.ok) else { return }
        connection.answered(request.call.countedMethod, since: arrival)
        answers.post(.result(Array((json + "\n").utf8), isQuery: request.call.isQuery))
    }

    /// Waits until the socket has taken the event, so that answers do not pile up in this process.
    func send(event: String) async {
        if event.utf8.count > MemoryShare.smallBytes, let status = connection.memory.answers.overrun {
            fail(HTTPFailure(.overloaded, status.message))
        }
        slot.withLock { if $0 != nil { answers.post(.event(Array(event.utf8))) } }
        await stream?.untilSent()
    }

    func fail(_ failure: HTTPFailure) {
        guard end(failure.reason.code) else { return }
        monitor?.count(failure, of: request)
        var failure = failure
        // A hold refuses a message before its key is looked up.
        if failure.reason == .held, request.key != nil { failure.mayHaveApplied = true }
        answers.post(.failure(failure))
    }

    /// Counts the call, and lets nothing more be sent. Returns false if it had ended already.
    @discardableResult
    func end(_ code: RPCStatus.Code) -> Bool {
        guard slot.withLock({ $0.take() }) != nil else { return false }
        connection.ended(request.call.countedMethod, code)
        return true
    }
}
