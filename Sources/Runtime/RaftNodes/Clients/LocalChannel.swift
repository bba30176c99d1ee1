internal import RaftRouting
internal import RaftTransport

/// Makes calls within the process. The handlers keep the timeouts.
package final class LocalChannel: Channel, DirectChannel {
    private typealias Answer = Result<[UInt8], RPCStatus>
    private struct Caller { let completion: @Sendable (Answer) -> Void }
    private struct State {
        /// Nil once the channel is closed.
        var service: DirectService?
        var lastNumber = 0
        var waiting: [Int: Caller] = [:]
    }
    private let state: Locked<State>

    package init(_ service: DirectService) { state = Locked(State(service: service)) }

    package var isOpen: Bool { state.withLock { $0.service != nil } }
    package var isInDoubt: Bool { false }
    package var roundTrip: Duration? { .zero }
    package var direct: (any DirectChannel)? { self }

    package func call(_ method: Method, _ request: [UInt8], timeout: Duration) async throws(RPCStatus) -> [UInt8] {
        let number = nextNumber()
        let answer: Answer = await withTaskCancellationHandler {
            await withCheckedContinuation { task in
                begin(
                    number, method, request, timeout, unless: { Task.isCancelled },
                    Caller { task.resume(returning: $0) })
            }
        } onCancel: {
            end(number, .failure(RPCStatus(.cancelled, "the caller cancelled")))
        }
        return try answer.get()
    }

    package func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool,
        completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) {
        begin(nextNumber(), method, request, timeout, unless: { false }, Caller(completion: completion))
    }

    private func nextNumber() -> Int {
        state.withLock { state in
            state.lastNumber += 1
            return state.lastNumber
        }
    }

    private func begin(
        _ number: Int, _ method: Method, _ request: [UInt8], _ timeout: Duration, unless isCancelled: () -> Bool,
        _ caller: Caller
    ) {
        let service = state.withLock { state -> DirectService? in
            guard !isCancelled(), let service = state.service else { return nil }
            state.waiting[number] = caller
            return service
        }
        guard let service else {
            let status = RPCStatus(.cancelled, "the caller cancelled, or the process has stopped", wasSent: false)
            return caller.completion(.failure(status))
        }
        service.call(method, request, timeout: timeout) { self.end(number, $0) }
    }

    private func end(_ number: Int, _ answer: Answer) {
        state.withLock { $0.waiting.removeValue(forKey: number) }?.completion(answer)
    }

    package func close() {
        for caller in state.withLock({ exchange(&$0, with: State()) }).waiting.valuesByKey {
            caller.completion(.failure(RPCStatus(.unavailable, "the process has stopped")))
        }
    }

    package func openStream(_ method: Method, _ listener: any ClientStreamListener) -> any ClientStream {
        listener.ended(RPCStatus(.unimplemented, "a group has no stream \(method.name)", wasSent: false))
        return EndedStream()
    }

    private final class EndedStream: ClientStream {
        func send(_ message: [UInt8]) {}
        func cancel() {}
    }
}
