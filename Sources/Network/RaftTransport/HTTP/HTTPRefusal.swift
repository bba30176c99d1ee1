/// Why a connection does not pass a request to its service.
package enum HTTPRefusal: Sendable {
    case malformed
    case slow
    case largeHead
    case largeBody(maximumBytes: Int)

    package var status: Int {
        switch self {
        case .malformed: 400
        case .slow: 408
        case .largeHead: 431
        case .largeBody: 413
        }
    }

    package var message: String {
        switch self {
        case .malformed: "this is not an HTTP/1.1 request"
        case .slow: "the request did not arrive in time"
        case .largeHead: "the header has too many fields, or more than \(HTTPHead.maximumBytes) bytes"
        case .largeBody(let maximumBytes): "the body has more than \(maximumBytes) bytes"
        }
    }

    package var plainPage: HTTPPage { HTTPPage(status, message + "\n") }
}
