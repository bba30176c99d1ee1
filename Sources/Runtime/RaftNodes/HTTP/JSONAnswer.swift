internal import RaftTransport

/// A response to an HTTP client, or a part of one.
enum JSONAnswer: HTTPAnswer {
    case result([UInt8], isQuery: Bool)
    case event([UInt8])
    case failure(HTTPFailure)

    var countedBytes: Int {
        switch self {
        case .result(let bytes, _), .event(let bytes): bytes.count > MemoryShare.smallBytes ? bytes.count : 0
        case .failure: 0
        }
    }

    func replaced(by status: RPCStatus) -> JSONAnswer? {
        guard case .result(_, let isQuery) = self else { return nil }
        return .failure(HTTPFailure(isQuery ? .overloaded : .outcomeUnknown, status.message, mayHaveApplied: !isQuery))
    }

    func part(hasBegun: Bool) -> HTTPPart {
        switch self {
        case .result(let json, _): .page(HTTPPage(200, json, type: HTTPPage.json))
        case .event(let bytes): .line(bytes)
        case .failure(let failure):
            hasBegun ? .end(Array("event: error\ndata: \(failure.json)\n\n".utf8)) : .page(failure.page)
        }
    }
}
