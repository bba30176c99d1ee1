internal import Raft
internal import RaftTransport

/// A part of what the gateway answers to one request. It becomes JSON on the connection's event loop, or in a
/// ``GatewayPrinter``, because the thread that has the answer may be the one that applies commands.
enum GatewayAnswer: HTTPAnswer {
    case page(HTTPPage)
    case response([UInt8], MessageShape)
    case failure(RPCStatus)
    case message([UInt8], MessageShape)
    /// A message that is JSON already.
    case line([UInt8])
    case end(RPCStatus?)

    var countedBytes: Int {
        let byteCount =
            switch self {
            case .page(let page): page.body.count
            case .response(let message, _), .message(let message, _), .line(let message): message.count
            case .failure, .end: 0
            }
        return byteCount > MemoryShare.smallBytes ? byteCount : 0
    }

    func replaced(by status: RPCStatus) -> GatewayAnswer? {
        if case .response = self { .failure(status) } else { nil }
    }

    func part(hasBegun: Bool) -> HTTPPart {
        var text = JSONPrinter()
        switch self {
        case .page(let page): return .page(page)
        case .line(let line): return .line(line)
        case .response(let message, let shape):
            text.put(message[...], shape)
            return .page(HTTPPage(200, text.bytes, type: HTTPPage.json))
        case .failure(let status):
            text.put("{\"error\":")
            text.put(string: status.message.utf8)
            text.put(",\"code\":")
            text.put(number: status.code.rawValue)
            text.put(",\"message\":")
            text.put(string: status.message.utf8)
            text.put("}")
            return .page(HTTPPage(HTTPStatus(status.code).number, text.bytes, type: HTTPPage.json))
        case .message(let message, let shape):
            text.put("{\"result\":")
            text.put(message[...], shape)
            text.put("}\n")
            return .line(text.bytes)
        case .end(nil): return hasBegun ? .end(nil) : .page(HTTPPage(200, [], type: HTTPPage.json))
        case .end(let status?):
            let line = Self.line(for: status)
            return hasBegun
                ? .end(line) : .page(HTTPPage(HTTPStatus(status.code).number, line, type: HTTPPage.json))
        }
    }

    /// The error of a stream. Versions of etcd differ in the names of the fields, so it has those of all.
    private static func line(for status: RPCStatus) -> [UInt8] {
        let http = HTTPStatus(status.code)
        var text = JSONPrinter()
        text.put("{\"error\":{\"grpc_code\":")
        text.put(number: status.code.rawValue)
        text.put(",\"http_code\":")
        text.put(number: http.number)
        text.put(",\"message\":")
        text.put(string: status.message.utf8)
        text.put(",\"http_status\":")
        text.put(string: http.text.utf8)
        text.put(",\"code\":")
        text.put(number: status.code.rawValue)
        text.put("}}\n")
        return text.bytes
    }
}

/// The HTTP status for a gRPC status, as grpc-gateway chooses it.
struct HTTPStatus {
    let number: Int
    let text: String

    init(_ code: RPCStatus.Code) {
        (number, text) =
            switch code {
            case .ok: (200, "OK")
            case .cancelled: (408, "Request Timeout")
            case .invalidArgument, .failedPrecondition, .outOfRange: (400, "Bad Request")
            case .deadlineExceeded: (504, "Gateway Timeout")
            case .notFound: (404, "Not Found")
            case .alreadyExists, .aborted: (409, "Conflict")
            case .permissionDenied: (403, "Forbidden")
            case .unauthenticated: (401, "Unauthorized")
            case .resourceExhausted: (429, "Too Many Requests")
            case .unimplemented: (501, "Not Implemented")
            case .unavailable: (503, "Service Unavailable")
            default: (500, "Internal Server Error")
            }
    }
}
