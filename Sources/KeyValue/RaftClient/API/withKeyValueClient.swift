public import NIOCore
public import RaftTransport

/// Calls a key-value cluster for as long as `body` takes, and closes the client, whatever came of it.
///
/// ```swift
/// let files = TLSFiles(certificate: "client-app.pem", key: "client-app-key.pem", ca: "ca.pem")
/// let value = try await withKeyValueClient(endpoints: ["a.example:7001", "b.example:7001"], tls: files) { client in
///     _ = try await client.put("greeting", "hello")
///     return try await client.get("greeting")?.valueText
/// }
/// ```
///
/// - Parameters:
///   - endpoints: `host:port` of some members; any one of them is enough.
///   - tls: a certificate of role `client`, or `admin`.
///   - options: how the client calls.
///   - group: where the connections live; nil for the threads that all of NIO shares.
///   - body: gets the client, which must not be used afterwards.
/// - Returns: what `body` returns.
/// - Throws: what `body` throws; `RaftError.Code.transport` when a certificate cannot be used, naming the file;
///   `RaftError.Code.invalidConfiguration` without endpoints.
public func withKeyValueClient<Value>(
    endpoints: [String], tls: TLSFiles, options: RaftClientOptions = .init(), group: (any EventLoopGroup)? = nil,
    _ body: (KeyValueClient) async throws -> Value
) async throws -> Value {
    try CallRouter.check(endpoints: endpoints)
    let client = KeyValueClient(
        CallRouter.learning(endpoints: endpoints, tls: try TLSContext(tls), group: group, options: options)())
    return try await withClosing(client, body) { await client.close() }
}
