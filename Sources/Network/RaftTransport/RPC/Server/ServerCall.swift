internal import NIOCore
package import Raft
internal import Synchronization

/// A call on the server's side, as its handler sees it. Only the first ``respond(_:)`` or ``fail(_:)`` takes effect.
/// Both may be called from any thread.
package final class ServerCall: Sendable {
    /// The caller's identity, from its certificate.
    package let principal: Principal
    /// The called method.
    package let method: Method
    /// The request's bytes.
    package let request: [UInt8]
    /// The time that the caller had left to wait when the call arrived; nil for no limit.
    package let timeout: Duration?
    package let stream: UInt32
    private let outbox: Outbox
    private let deadline: NIODeadline
    private let cancelled = Atomic<Bool>(false)
    /// The caller's quota. The call uses its slots until it is answered or released.
    private let share: CallQuota?
    private let hasReleasedSlot = Atomic<Bool>(false)
    private let batchCount = Atomic(1)
    private let batchFailures = AtomicLazyReference<Failures>()
    private let batchMethod = AtomicLazyReference<BatchMethod>()
    /// The call that arrived, if this one was made from it. Answering this call answers that one.
    private let original: ServerCall?
    /// The span of this call, if it is traced. It ends with the answer.
    package let span: (any CallSpan)?

    /// Whether another member forwarded this call. It must not be forwarded again: two nodes that each take the other
    /// for the leader would send it back and forth.
    package let isForwarded: Bool

    init(
        _ method: Method, principal: Principal, request: [UInt8], timeoutMilliseconds: UInt32, stream: UInt32,
        outbox: Outbox, share: CallQuota? = nil, arrival: NIODeadline = .now()
    ) {
        self.share = share
        original = nil
        span = nil
        isForwarded = false
        self.method = method
        self.principal = principal
        self.request = request
        self.stream = stream
        self.outbox = outbox
        timeout = timeoutMilliseconds == 0 ? nil : .milliseconds(Int64(timeoutMilliseconds))
        deadline =
            timeoutMilliseconds == 0 ? .distantFuture : arrival + .milliseconds(Int64(timeoutMilliseconds))
    }

    /// Creates a client's call that another member forwarded.
    package init(_ method: Method, principal: Principal, request: [UInt8], forwardedBy forwardingCall: ServerCall) {
        share = nil
        original = forwardingCall
        span = nil
        isForwarded = true
        self.method = method
        self.principal = principal
        self.request = request
        stream = forwardingCall.stream
        outbox = forwardingCall.outbox
        timeout = forwardingCall.timeout
        deadline = forwardingCall.deadline
    }

    /// Creates the traced form of a call.
    ///
    /// - Parameter request: the request without the span of the caller.
    init(_ call: ServerCall, request: [UInt8], span: any CallSpan) {
        share = nil
        original = call
        self.span = span
        isForwarded = call.isForwarded
        method = call.method
        principal = call.principal
        self.request = request
        stream = call.stream
        outbox = call.outbox
        timeout = call.timeout
        deadline = call.deadline
    }

    /// Creates a form of a call that tells `observer` of its answer: nil for success.
    package convenience init(_ call: ServerCall, telling observer: @escaping @Sendable (RPCStatus?) -> Void) {
        self.init(call, request: call.request) { answer in
            observer(answer.failure)
            return answer
        }
    }

    /// Creates a form of a call with another request, whose answer passes through `change`.
    init(
        _ call: ServerCall, request: [UInt8],
        answering change: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Result<[UInt8], RPCStatus>
    ) {
        share = nil
        original = nil
        span = nil
        isForwarded = call.isForwarded
        method = call.method
        principal = call.principal
        self.request = request
        stream = call.stream
        timeout = call.timeout
        deadline = call.deadline
        outbox = Outbox { command in
            guard case .answer(_, let answer) = command else { return false }
            call.answer(change(answer))
            return true
        }
    }

    /// Makes ordinary calls of the requests in a batch, with its caller and its deadline.
    package struct Splitter: Sendable {
        private let batch: ServerCall
        private let method: Method
        private let outbox: Outbox

        /// - Parameter take: gets each answer to such a call, on the thread that gives it.
        package init(
            _ batch: ServerCall, into method: Method,
            take: @escaping @Sendable (_ position: Int, Result<[UInt8], RPCStatus>) -> Void
        ) {
            self.batch = batch
            self.method = method
            outbox = Outbox { command in
                guard case .answer(let call, let answer) = command else { return false }
                take(Int(call.stream), answer)
                return true
            }
        }

        package func call(at position: Int, _ request: [UInt8]) -> ServerCall {
            ServerCall(method, request: request, at: position, in: batch, outbox)
        }
    }

    private init(_ method: Method, request: [UInt8], at position: Int, in batch: ServerCall, _ outbox: Outbox) {
        share = nil
        original = nil
        // A trace shows the steps of one call.
        span = position == 0 ? batch.span : nil
        isForwarded = batch.isForwarded
        self.method = method
        principal = batch.principal
        self.request = request
        stream = UInt32(position)
        self.outbox = outbox
        timeout = batch.timeout
        deadline = batch.deadline
    }

    deinit { releaseSlot() }

    private func releaseSlot() {
        guard let share, !hasReleasedSlot.exchange(true, ordering: .relaxed) else { return }
        share.releaseSlot(callCount)
    }

    /// More than 1 for a batch.
    var callCount: Int { batchCount.load(ordering: .relaxed) }

    /// Makes a batch count as `count` calls, in the metrics and in its caller's quota. Call it once, before the answer.
    ///
    /// - Throws: `resourceExhausted` if the quota has no room for them.
    package func count(as count: Int) throws(RPCStatus) {
        if let original { return try original.count(as: count) }
        guard count > 1 else { return }
        if let share, !share.take(count - 1) { throw share.refusal }
        batchCount.store(count, ordering: .relaxed)
    }

    private final class BatchMethod: Sendable {
        let method: Method
        init(_ method: Method) { self.method = method }
    }

    /// The method under which the metrics count this call.
    var countedMethod: Method { batchMethod.load()?.method ?? method }

    /// Makes the calls of a batch count under their own method in the metrics. Call it before the answer.
    package func count(under method: Method) {
        if let original { return original.count(under: method) }
        _ = batchMethod.storeIfNil(BatchMethod(method))
    }

    private final class Failures: Sendable {
        let codes: [RPCStatus.Code]
        init(_ codes: [RPCStatus.Code]) { self.codes = codes }
    }

    /// Of the calls that have failed in a batch that was answered.
    var failureCodes: [RPCStatus.Code]? { batchFailures.load()?.codes }

    /// Makes some calls of a batch count as failed in the metrics. Call it before ``respond(_:)``.
    package func count(failures codes: [RPCStatus.Code]) {
        if let original { return original.count(failures: codes) }
        if !codes.isEmpty { _ = batchFailures.storeIfNil(Failures(codes)) }
    }

    /// Whether no one waits for the answer any more: the caller cancelled, its deadline passed, or its connection is
    /// closed.
    package var isCancelled: Bool {
        original?.isCancelled ?? (cancelled.load(ordering: .relaxed) || NIODeadline.now() > deadline)
    }

    /// When the call arrived; nil for a call without a timeout.
    var arrival: NIODeadline? { timeout.map { deadline - $0.timeAmount } }

    /// The memory for the answer; nil if it is not limited.
    package var answerMemory: MemoryShare? { outbox.memory?.answers }

    func cancel() { cancelled.store(true, ordering: .relaxed) }

    /// Answers the call. Has no effect if the call was already answered, or the connection is closed.
    package func respond(_ bytes: [UInt8]) { answer(.success(bytes)) }
    /// Fails the call. Has no effect if the call was already answered, or the connection is closed.
    package func fail(_ status: RPCStatus) { answer(.failure(status)) }

    private func answer(_ answer: Result<[UInt8], RPCStatus>) {
        if let original {
            if let span { span.end(failure: answer.failure?.message) }
            return original.answer(answer)
        }
        releaseSlot()
        outbox.post(.answer(self, answer))
    }
}
