internal import RaftTransport
internal import Synchronization

/// A gRPC call with one request and one response, as its handler sees it. Only the first answer counts. Any thread may
/// use it.
final class UnaryCall: Sendable {
    /// On whose behalf the call is made.
    let caller: EtcdCaller
    let request: [UInt8]
    /// A part of the caller's quota, held until the handler has released the call.
    private let slot: CallSlot?
    private let hasAnswered = Atomic<Bool>(false)
    private let deliver: @Sendable (Result<[UInt8], RPCStatus>) -> Void

    init(
        _ caller: EtcdCaller, request: [UInt8], slot: CallSlot?,
        deliver: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) {
        self.caller = caller
        self.request = request
        self.slot = slot
        self.deliver = deliver
    }

    func answer(_ result: Result<[UInt8], RPCStatus>) {
        guard !hasAnswered.exchange(true, ordering: .relaxed) else { return }
        deliver(result)
    }

    func respond(_ response: [UInt8]) { answer(.success(response)) }
    func fail(_ status: RPCStatus) { answer(.failure(status)) }
}
