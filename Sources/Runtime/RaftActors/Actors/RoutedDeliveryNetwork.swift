/// Makes the calls of a `BatchRouter` with the routers of a host's own clients, which find the leaders.
struct RoutedDeliveryNetwork: DeliveryNetwork {
    private struct Call {
        let request: DeliverRequest
        let group: Int
        let host: NodeID?
        let done: @Sendable (Result<[BatchResult], RaftError>) -> Void
    }

    private let calls = AsyncStream.makeStream(of: Call.self)

    func deliver(
        _ batches: [EncodedBatch], toGroup group: Int, through host: NodeID?,
        _ done: @escaping @Sendable (Result<[BatchResult], RaftError>) -> Void
    ) {
        let request = DeliverRequest(batches, forwards: host != nil)
        let result = calls.continuation.yield(Call(request: request, group: group, host: host, done: done))
        if case .terminated = result { done(.failure(RaftError(.stopped, "the host is stopping"))) }
    }

    /// Returns when the task is cancelled.
    ///
    /// - Parameter routers: one for each group.
    func run(with routers: [CallRouter]) async {
        await withDiscardingTaskGroup { tasks in
            for await call in calls.stream {
                tasks.addTask { call.done(await Self.make(call, with: routers)) }
            }
        }
    }

    private static func make(_ call: Call, with routers: [CallRouter]) async -> Result<[BatchResult], RaftError> {
        guard routers.indices.contains(call.group) else {
            return .failure(
                RaftError(.corrupt, "a batch is for group \(call.group), and the service has \(routers.count)"))
        }
        let router = routers[call.group]
        let bytes = call.request.encoded()
        let timeout = DeliverRequest.timeout
        func decode(_ answer: [UInt8]) throws(RPCStatus) -> [BatchResult] { try call.request.results(in: answer) }
        do {
            guard let host = call.host else {
                return .success(
                    try await router.call(HostMethods.deliver, bytes, isRead: false, timeout, decode: decode))
            }
            return .success(try await router.ask(host.endpoint, HostMethods.deliver, bytes, timeout, decode: decode))
        } catch {
            return .failure(RaftError(.unavailable, error.message))
        }
    }
}
