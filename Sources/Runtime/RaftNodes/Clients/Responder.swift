internal import RaftProtocol
internal import RaftTransport

/// Answers a call with the results of its commands or queries, in the form of its method.
struct Responder: Sendable {
    typealias CallResult = Result<ArraySlice<UInt8>, RPCStatus>

    /// Leaves room for the response around it.
    static let maximumResultBytes = TransportLimits().maximumMessageBytes - 64
    /// Further results wait for the client's next request.
    private static let responseBytes = 2 << 20

    let call: ServerCall
    let kept: KeptResults
    var observed: ObservedCall?
    /// One for each command; empty unless the client wants their ids.
    var entries: [AppliedEntry] = []

    func fail(_ status: RPCStatus) {
        observed?.fail(status)
        call.fail(status)
    }

    /// - Parameters:
    ///   - index: the state that has answered the queries.
    ///   - result: called in order. Each result is counted in the caller's memory before the next one is made.
    func respond(count: Int, at index: LogIndex = 0, _ result: (_ position: Int) -> CallResult) {
        switch call.method.id {
        case ClientMethods.propose.id, ClientMethods.proposeWithKey.id:
            answer(result(0)) { ProposeResponse(output: $0, id: entries.first?.id).encoded() }
        case ClientMethods.ask.id, ClientMethods.awaitChange.id:
            answer(result(0)) { AskResponse(answer: $0, index: index).encoded() }
        default: call.respond(batch(count: count, result))
        }
    }

    private func answer(_ result: CallResult, _ encode: ([UInt8]) -> [UInt8]) {
        observed?.end(0, with: result)
        switch result {
        case .success(let bytes): call.respond(encode(Array(bytes)))
        case .failure(let status): call.fail(status)
        }
    }

    private func batch(count: Int, _ result: (Int) -> CallResult) -> [UInt8] {
        var byteCount = 0
        var results: [CallResult] = []
        results.reserveCapacity(count)
        var rest: KeptResults.Rest?
        var failures: [RPCStatus.Code] = []
        for position in 0..<count {
            var result = result(position).mapError { status in
                RPCStatus(status.code, status.message.cut(toBytes: 1024), details: status.details)
            }
            byteCount += result.byteCount
            if position == 0 || byteCount <= Self.responseBytes {
                results.append(result)
            } else {
                if rest == nil { rest = KeptResults.Rest(of: call, entries: Array(entries.dropFirst(position))) }
                result = rest?.append(result) ?? result
            }
            observed?.end(position, with: result)
            if case .failure(let status) = result { failures.append(status.code) }
        }
        // Kept results were counted with their batch.
        if call.method.id != ClientMethods.readRest.id { call.count(failures: failures) }
        let ids = entries.isEmpty ? [] : entries[..<results.count].map(\.id)
        return BatchResponse.encode(results, rest: rest.map { kept.keep($0, for: call.timeout) } ?? 0, ids: ids)
    }
}

extension Responder.CallResult {
    /// At least its size in a response.
    var byteCount: Int {
        switch self {
        case .success(let bytes): bytes.count + 8
        case .failure(let status): status.message.utf8.count + status.details.count + 32
        }
    }
}
