internal import Raft
internal import RaftTransport

/// The calls that a lane carries, and their messages, alone and in a batch. Pure.
enum LaneKind: Sendable {
    /// A call is a program's command. Its result is the output, or with `wantsIDs` an encoded `ProposeResponse`, which names
    /// the entry.
    case commands(hasKeys: Bool, wantsIDs: Bool)
    /// A call is a program's query, and its result is the answer.
    case queries(ReadConsistency)
    /// A call is a request of this method without its session, and its result is the response.
    case writes(Method)

    var isRead: Bool { if case .queries = self { true } else { false } }

    var needsLeader: Bool { if case .queries(.local) = self { false } else { true } }

    /// What counts towards the size of a call besides its own bytes.
    var overheadBytes: Int { if case .writes = self { WriteBatchRequest.overheadBytes } else { 0 } }

    // MARK: Single calls

    var method: Method {
        switch self {
        case .commands(let hasKeys, _): hasKeys ? ClientMethods.proposeWithKey : ClientMethods.propose
        case .queries: ClientMethods.ask
        case .writes(let method): method
        }
    }

    /// - Parameter forwards: only for a command.
    func request(for call: Lane.Call, in session: SessionRequest?, forwards: Bool = false) -> [UInt8] {
        switch self {
        case .commands(_, let wantsID):
            ProposeRequest(
                command: call.bytes, session: session, forwards: forwards, wantsID: wantsID, key: Array(call.name.utf8)
            ).encoded()
        case .queries(let consistency):
            AskRequest(name: call.name, query: call.bytes, consistency: consistency).encoded()
        case .writes: WriteBatchRequest.adding(session, to: call.bytes)
        }
    }

    func result(in response: [UInt8]) throws(RPCStatus) -> [UInt8] {
        switch self {
        case .commands(_, wantsIDs: false): try ProposeResponse(decoding: response).output
        case .queries: try AskResponse(decoding: response).answer
        case .commands, .writes: response
        }
    }

    /// No caller of a lane uses the index of an answer.
    func response(with result: [UInt8]) -> [UInt8] {
        switch self {
        case .commands(_, wantsIDs: false): ProposeResponse(output: result).encoded()
        case .queries: AskResponse(answer: result, index: 0).encoded()
        case .commands, .writes: result
        }
    }

    // MARK: Batches

    var batchMethod: Method {
        switch self {
        case .commands(let hasKeys, _): hasKeys ? ClientMethods.proposeBatchWithKeys : ClientMethods.proposeBatch
        case .queries: ClientMethods.askBatch
        case .writes: ClientMethods.writeBatch
        }
    }

    /// - Parameter sessions: one for each call, or none.
    func batchRequest(for calls: ArraySlice<Lane.Call>, in sessions: [SessionRequest]) -> [UInt8] {
        switch self {
        case .commands(let hasKeys, let wantsIDs):
            ProposeBatchRequest(
                commands: calls.map { $0.bytes[...] }, sessions: sessions, wantsIDs: wantsIDs,
                keys: hasKeys ? calls.map { Array($0.name.utf8) } : []
            ).encoded()
        case .queries(let consistency):
            AskBatchRequest(names: calls.map(\.name), queries: calls.map(\.bytes), consistency: consistency).encoded()
        case .writes(let method) where sessions.isEmpty:
            WriteBatchRequest(method, requests: calls.map { $0.bytes[...] }).encoded()
        case .writes(let method):
            WriteBatchRequest(method, requests: zip(calls, sessions).map { request(for: $0, in: $1)[...] }).encoded()
        }
    }

    /// Decodes the response to a batch, with the results that its calls would have got alone.
    func results(in batchResponse: [UInt8]) throws(RPCStatus) -> BatchResponse {
        var response = try BatchResponse(decoding: batchResponse)
        guard case .commands(_, wantsIDs: true) = self else { return response }
        for case (let position, .success(let output)) in response.results.enumerated() {
            let id = response.ids.isEmpty ? nil : response.ids[position]
            response.results[position] = .success(ProposeResponse(output: output, id: id).encoded())
        }
        return response
    }
}
