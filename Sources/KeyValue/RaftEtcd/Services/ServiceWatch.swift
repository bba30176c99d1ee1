internal import Raft
internal import RaftTransport

/// A watch that a service needs for itself. It is used once.
final class ServiceWatch: EtcdWatchObserver {
    enum News: Sendable {
        case changed(EtcdEventBatch)
        /// The final event; not delivered after ``cancel()``.
        case ended(EtcdWatchEnd)
    }
    private struct State {
        /// The store's side, which refers to this watch. So it must be released at the end.
        var source: (any EtcdWatch)?
        var isOver = false
    }
    private let state = Locked(State())
    /// Everything happens on its event loop: the store may give its news on the thread that applies commands, where
    /// nobody may begin another watch.
    private let stream: MessageStream
    private let tell: @Sendable (ServiceWatch, News) -> Void

    init(for stream: MessageStream, _ tell: @escaping @Sendable (ServiceWatch, News) -> Void) {
        self.stream = stream
        self.tell = tell
    }

    func begin(_ request: EtcdWatchRequest, at backend: any EtcdBackend, for caller: EtcdCaller) {
        stream.execute { [self] in
            guard !isOver else { return }
            let source = backend.watch(request, for: caller, self)
            let isOver = state.withLock { state in
                if !state.isOver { state.source = source }
                return state.isOver
            }
            if !isOver { source.begin() }
        }
    }

    func consumed(_ byteCount: Int) { state.withLock { $0.source }?.consumed(byteCount) }

    func cancel() { end().source?.cancel() }

    private var isOver: Bool { state.withLock { $0.isOver } }

    /// Returns the state before the end.
    private func end() -> State {
        state.withLock { state in
            defer { state = State(isOver: true) }
            return state
        }
    }

    // MARK: News of the store

    func watchBegan(at revision: Int64) {}

    func watchChanged(_ batch: EtcdEventBatch) {
        stream.execute { [self] in if !isOver { tell(self, .changed(batch)) } }
    }

    func watchEnded(_ reason: EtcdWatchEnd) {
        stream.execute { [self] in if !end().isOver { tell(self, .ended(reason)) } }
    }
}
