/// How a task learns of the end of its service group.
///
/// A group stops its services one by one, the node last. So a service that waited until the node stops would wait for ever.
package struct ServiceShutdown: Sendable {
    /// Runs `body`, and calls `handler` if the group of the calling task shuts down meanwhile, or has done so before.
    package typealias Watch =
        @Sendable (_ handler: @escaping @Sendable () -> Void, _ body: () async -> Void) async -> Void

    /// A request that a service still answers may need a state that is there, or is about to come.
    fileprivate static let grace = Duration.seconds(1)

    fileprivate let loop: any Loop
    fileprivate let watch: Watch

    package init(on loop: any Loop, watch: @escaping Watch) {
        self.loop = loop
        self.watch = watch
    }

    /// Returns when the group of the calling task shuts down, or the task is cancelled.
    func wait() async {
        let (stream, continuation) = AsyncStream.makeStream(of: Void.self)
        await watch({ continuation.finish() }, { for await _ in stream {} })
    }
}

extension ServiceShutdown? {
    /// Runs a wait, and ends it if the group of the calling task shuts down.
    ///
    /// - Parameters:
    ///   - isGraceful: if true, the wait gets a moment to succeed, and then fails with `stopped`. Otherwise it is cancelled at once.
    ///   - body: says how to end the wait, as soon as it has begun.
    package func limiting<Value>(
        isGraceful: Bool,
        _ body: (_ onShutdown: (@escaping @Sendable (RaftError) -> Void) -> Void) async throws(RaftError) -> Value
    ) async throws(RaftError) -> Value {
        guard let shutdown = self else { return try await body { _ in } }
        let error = RaftError(isGraceful ? .stopped : .cancelled, "the service group shuts down")
        let end = WaitEnd()
        var result = Result<Value, RaftError>.failure(error)
        await shutdown.watch(
            {
                guard isGraceful else { return end.fire(error) }
                shutdown.loop.after(ServiceShutdown.grace, Block { end.fire(error) })
            },
            {
                do throws(RaftError) { result = .success(try await body(end.set)) } catch { result = .failure(error) }
            })
        return try result.get()
    }
}

/// Joins a wait and its end, whichever comes first.
private final class WaitEnd: Sendable {
    typealias Action = @Sendable (RaftError) -> Void

    private struct State {
        var end: Action?
        var error: RaftError?
    }
    private let state = Locked(State())

    func set(_ end: @escaping Action) { change { $0.end = end } }
    func fire(_ error: RaftError) { change { $0.error = error } }

    private func change(_ body: (inout State) -> Void) {
        let now = state.withLock { state in
            body(&state)
            return state
        }
        if let end = now.end, let error = now.error { end(error) }
    }
}

extension RaftNode {
    /// The same elements, until the service group of the task that reads them shuts down.
    func endingAtShutdown<Element: Sendable>(
        _ stream: AsyncStream<Element>, _ continuation: AsyncStream<Element>.Continuation
    ) -> AsyncStream<Element> {
        guard let shutdown = serviceShutdown.withLock({ $0 }) else { return stream }
        return AsyncStream {
            var next: Element?
            await shutdown.watch({ continuation.finish() }, { next = await stream.first { _ in true } })
            return next
        }
    }
}
