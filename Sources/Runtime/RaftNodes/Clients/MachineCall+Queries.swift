internal import RaftProtocol
internal import RaftTransport

extension MachineCall {
    private typealias Allowed = AllowedQuery<Machine>

    func ask() throws(RPCStatus) {
        let requests = try queries()
        if call.method.id != ClientMethods.askBatch.id, requests[0].name == EventRequest.queryName {
            return try serveEvents(requests[0])
        }
        observed?.begin { list in requests.map { list.position(ofQuery: $0.name) } }
        try call.count(as: requests.count)
        // A waiting query must not keep its node alive.
        let (call, responder, loop) = (call, responder, loop)
        let types = service.rules.queries
        let scope = BatchScope(count: requests.count, node.traps) { [caller] position in
            let subject = types[requests[position].name]?.subject(requests[position].query)
            return (subject ?? TrapSubject(.query, key: "", text: "an unknown query")).from(caller)
        }
        let (admitted, refusals) = scope.run(refusingThrough: responder) { admit(requests, scope) }
        guard refusals.count < requests.count else {
            return responder.respond(count: refusals.count) { .failure(refusals[$0]) }
        }
        let longest = requests[0].known.isEmpty ? ServerCall.longestWait : ClientMethods.longestPoll
        let seen = Locked<LogIndex?>(nil)
        let wait = StateWait(
            requests[0].consistency, timeout: min(call.timeout ?? longest, longest), waitsForLeader: false,
            topic: admitted[0].topic
        ) { error in
            guard error.code == .deadlineExceeded, let index = seen.withLock({ $0 }) else {
                return responder.fail(RPCStatus(error))
            }
            call.respond(AskResponse(answer: [], index: index).encoded())
        }
        node.state.add(wait) { machine, index in
            var answers: [Answer] = []
            answers.reserveCapacity(admitted.count)
            scope.run(refusingThrough: responder, isWatched: !requests[0].known.isEmpty) {
                for position in 0..<admitted.count {
                    scope.enter(position)
                    if let answer = admitted[position].answer(from: machine, unless: scope.refusal(at: position)) {
                        answers.append(answer)
                    }
                }
            }
            // Only a single query has a known answer.
            guard answers.count == admitted.count else {
                seen.withLock { $0 = index }
                return false
            }
            guard wait.settle() else { return true }
            loop.post(
                Block { [answers] in
                    scope.run(refusingThrough: responder) {
                        responder.respond(count: answers.count, at: index) { position in
                            scope.enter(position)
                            return answers[position].bytes
                        }
                    }
                })
            return true
        }
    }

    private func queries() throws(RPCStatus) -> [AskRequest] {
        guard call.method.id == ClientMethods.askBatch.id else { return [try AskRequest(decoding: call.request)] }
        let batch = try AskBatchRequest(decoding: call.request)
        return zip(batch.names, batch.queries).map { AskRequest(name: $0, query: $1, consistency: batch.consistency) }
    }

    /// A loop, because each call of a closure would look up the generic types again.
    private func admit(_ requests: [AskRequest], _ scope: BatchScope) -> ([Admission], refusals: [RPCStatus]) {
        var (admitted, refusals): ([Admission], [RPCStatus]) = ([], [])
        admitted.reserveCapacity(requests.count)
        let client = client
        var last: (name: String, type: Allowed)?
        for (position, request) in requests.enumerated() {
            scope.enter(position)
            do {
                let type: Allowed
                if let last, last.name == request.name {
                    type = last.type
                } else {
                    type = try service.rules.query(named: request.name, in: group)
                    last = (request.name, type)
                }
                if let refusal = scope.refusal(at: position) { throw RPCStatus(refusal) }
                admitted.append(.admitted(try type.admit(request.query, request.known, client, group)))
            } catch {
                let status = (error as? ClientRefusal).map { self.status(for: $0) } ?? RPCStatus(ending: error)
                admitted.append(.refused(status))
                refusals.append(status)
            }
        }
        return (admitted, refusals)
    }

    private enum Admission {
        case admitted(Allowed.Admitted)
        case refused(RPCStatus)

        var topic: Topic? { if case .admitted(let query) = self { query.topic } else { nil } }

        /// Nil if the client has the answer.
        ///
        /// - Parameter quarantine: the query may have waited since before it.
        func answer(from machine: borrowing Machine, unless quarantine: RaftError?) -> Answer? {
            switch self {
            case .refused(let status): return .refused(status)
            case .admitted(let query):
                if let quarantine { return .refused(RPCStatus(quarantine)) }
                do { return try query.answering(machine).map { .found($0) } } catch {
                    return .refused(RPCStatus(refusing: "\(error)"))
                }
            }
        }
    }
}

private enum Answer {
    case found(@Sendable () throws -> [UInt8])
    case refused(RPCStatus)

    private static let maximumBytes = TransportLimits().maximumMessageBytes - 1024

    var bytes: Responder.CallResult {
        switch self {
        case .refused(let status): return .failure(status)
        case .found(let encode):
            do {
                let bytes = try encode()
                guard bytes.count <= Self.maximumBytes else {
                    throw RaftError(
                        .tooLarge,
                        "the answer has \(bytes.count) bytes, the limit is \(Self.maximumBytes); ask for less")
                }
                return .success(bytes[...])
            } catch {
                return .failure(RPCStatus(refusing: "\(error)"))
            }
        }
    }
}
