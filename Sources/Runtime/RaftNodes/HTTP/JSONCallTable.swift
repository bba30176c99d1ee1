internal import RaftTransport

/// The paths that a node or a host serves, besides `/readyz`. Looking a call up runs none of the program's code.
package protocol JSONCallTable: Sendable {
    /// The segments of the path whose `GET` returns ``listing``.
    var listingPath: [String] { get }
    var listing: String { get }
    /// The metrics count a request that names no call under this method.
    var countedMethod: Method { get }

    func request(_ head: HTTPHead, _ target: RequestTarget) throws(HTTPFailure) -> JSONRequest
    /// Nil on a single node.
    func group(of request: JSONRequest) -> String?
}
