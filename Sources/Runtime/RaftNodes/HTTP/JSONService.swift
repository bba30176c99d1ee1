internal import RaftProcess
internal import RaftTransport

/// Checks the requests of one HTTP connection on its event loop, and passes on those that may reach the program.
struct JSONService: HTTPService {
    typealias Answer = JSONAnswer

    protocol Server: Sendable {
        var hasEnded: Bool { get }
        func recordRefusal(of caller: Principal, _ reason: String)
        /// Answers the call, now or later.
        func take(_ call: HTTPCall)
    }

    let server: any Server
    let table: any JSONCallTable
    let connection: AcceptedConnection
    /// On a host each connection has its own, so that a program's code that hangs there stops no other.
    let executor: (any TaskExecutor)?
    var monitor: CallMonitor?
    var health = HealthCheck()
    var readers: MessageReaders?

    var streamType: String { EventStream.mediaType }
    var maximumBodyBytes: Int { min(connection.limits.maximumMessageBytes, JSONCall.maximumBytes) }
    var hasEnded: Bool { server.hasEnded }

    func page(for refusal: HTTPRefusal) -> HTTPPage { HTTPFailure(refusal).page }
    func beginBeforeBody(_ head: HTTPHead, answers: AnswerQueue<Answer>) -> HTTPExchange? { nil }

    func begin(_ head: HTTPHead, body: [UInt8], answers: AnswerQueue<Answer>) -> HTTPExchange {
        do throws(HTTPFailure) {
            switch try HTTPRoute(head, table) {
            case .listing: answers.post(.result(Array(table.listing.utf8), isQuery: true))
            case .health(let includesReplicas): checkHealth(includesReplicas: includesReplicas, answers: answers)
            case .call(let request): return try begin(request, body: body, answers: answers)
            }
        } catch {
            let failure = error.considering(readers)
            connection.ended(table.countedMethod, failure.reason.code)
            answers.post(.failure(failure))
        }
        return HTTPExchange()
    }

    /// A check is no call, so neither the caller's limit nor the metrics count it.
    private func checkHealth(includesReplicas: Bool, answers: AnswerQueue<Answer>) {
        guard !hasEnded else { return answers.post(.failure(.stopping)) }
        health.ask { readiness in
            if let reason = includesReplicas ? readiness.ready : readiness.serving {
                answers.post(.failure(HTTPFailure(.unavailable, reason)))
            } else {
                answers.post(.result(Array("{}\n".utf8), isQuery: true))
            }
        }
    }

    private func begin(
        _ request: JSONRequest, body: [UInt8], answers: AnswerQueue<Answer>
    ) throws(HTTPFailure) -> HTTPExchange {
        let slot: CallSlot
        do throws(HTTPFailure) { slot = try admit(request) } catch {
            monitor?.count(error, of: request)
            throw error
        }
        let call = HTTPCall(
            request, body: body, slot: slot, on: connection, executor: executor, monitor: monitor, answers: answers)
        server.take(call)
        return HTTPExchange(observer: call.stream)
    }

    /// The replica checks the rights again. Refusing here keeps such callers from the program's decoders.
    private func admit(_ request: JSONRequest) throws(HTTPFailure) -> CallSlot {
        let caller = connection.principal
        let method = request.call.method
        guard method.admits(caller) else { throw denial(method.refusal(of: caller)) }
        if let reason = request.call.refusal(request.id) { throw denial(reason) }
        guard let slot = connection.beginCall() else {
            throw HTTPFailure(.overloaded, "too many calls are in progress for \(caller); wait for some to end")
        }
        return slot
    }

    private func denial(_ reason: String) -> HTTPFailure {
        server.recordRefusal(of: connection.principal, reason)
        return HTTPFailure(.notAuthorized, reason)
    }
}
