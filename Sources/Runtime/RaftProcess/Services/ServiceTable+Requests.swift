package import RaftTransport

extension ServiceTable {
    /// Adds a unary method whose handler gets the decoded request. A call whose request is invalid fails.
    package mutating func register<Request>(
        _ method: Method, _ decode: @escaping @Sendable ([UInt8]) throws(RPCStatus) -> Request,
        isForwardable: Bool = false, _ body: @escaping @Sendable (ServerCall, Request) -> Void
    ) {
        let handler: Handler = { call in
            do throws(RPCStatus) { body(call, try decode(call.request)) } catch { call.fail(error) }
        }
        if isForwardable { registerForwardable(method, handler) } else { register(method, handler) }
    }
}
