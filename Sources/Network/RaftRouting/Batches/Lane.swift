package import Raft
internal import RaftTransport

/// The lanes of one group: one for each form of a command, one for each consistency whose queries wait for nothing of their own, and one
/// for each method that writes a key.
struct Lanes: Sendable {
    private let commands: [Lane]
    private let linearizableQueries: Lane
    private let leaseQueries: Lane
    private let localQueries: Lane
    private let writes: [Lane]

    init(_ options: RaftClientOptions, isOfGroup: Bool) {
        let rounds = Lane.Rules(.rounds, attemptTimeout: options.readAttemptTimeout)
        commands = [false, true].flatMap { hasKeys in
            [false, true].map { Lane(.commands(hasKeys: hasKeys, wantsIDs: $0), rounds) }
        }
        linearizableQueries = Lane(.queries(.linearizable), rounds)
        leaseQueries = Lane(.queries(.lease), rounds)
        localQueries = Lane(.queries(.local), rounds)
        // A request has one span, and a member forwards each write by itself.
        let batchesWrites = !isOfGroup && options.tracer == nil && !options.forwardsWrites
        let turns = Lane.Rules(.turns, attemptTimeout: options.usesSessions ? options.readAttemptTimeout : nil)
        writes = batchesWrites ? WriteBatchRequest.methods.map { Lane(.writes($0), turns) } : []
    }

    func commands(hasKeys: Bool, wantsIDs: Bool) -> Lane { commands[(hasKeys ? 2 : 0) + (wantsIDs ? 1 : 0)] }

    func queries(_ consistency: ReadConsistency) -> Lane? {
        switch consistency {
        case .linearizable: linearizableQueries
        case .lease: leaseQueries
        case .local: localQueries
        default: nil
        }
    }

    func writes(_ method: Method) -> Lane? { writes.first { $0.method.id == method.id } }
}

/// Holds the callers whose calls wait for a batch or are in one, and continues each of them once.
package final class Lane: Sendable {
    typealias Rules = LaneRules<Call>

    package enum Outcome: Sendable {
        case answered([UInt8])
        /// Nothing has happened, and the caller makes the call by itself.
        case alone
        /// The caller continues as after a first attempt of its own. A command keeps its number. Indirect, so that the usual
        /// outcome is cheap to copy.
        indirect case failed(CallRouter.FailedAttempt, SessionRequest?)
        case cancelled(wasSent: Bool)
    }

    enum Caller: Sendable {
        case task(UnsafeContinuation<Outcome, Never>)
        case completion(@Sendable (Outcome) -> Void)

        func resume(returning outcome: Outcome) {
            switch self {
            case .task(let task): task.resume(returning: outcome)
            case .completion(let completion): completion(outcome)
            }
        }
    }

    final class Call: @unchecked Sendable {
        // @unchecked: `caller` is used under the lock of the lane.
        /// The name of a query, or the idempotency key of a command. Otherwise empty.
        let name: String
        let bytes: [UInt8]
        let begun: Duration
        fileprivate let maximumBatchCount: Int
        fileprivate var caller: Caller?

        init(name: String = "", _ bytes: [UInt8], begun: Duration, maximumBatchCount: Int = .max) {
            self.maximumBatchCount = maximumBatchCount
            self.name = name
            self.bytes = bytes
            self.begun = begun
        }
    }

    let kind: LaneKind
    /// The method of a call that goes alone.
    let method: Method
    let rules: Locked<Rules>
    let timer = BatchTimer()

    init(_ kind: LaneKind, _ rules: Rules) {
        self.kind = kind
        method = kind.method
        self.rules = Locked(rules)
    }

    /// Returns whether the caller should make this call by itself. It must then call ``endBypass()``.
    package func beginBypass(byteCount: Int) -> Bool {
        rules.withLock { $0.beginBypass(byteCount: byteCount + kind.overheadBytes) }
    }

    package func endBypass() { rules.withLock { $0.endBypass() } }

    /// Adds a call without a task. Only an outcome other than an answer may arrive before this method returns.
    package func add(
        _ request: [UInt8], begun: Duration, timeout: Duration, of router: CallRouter,
        completion: @escaping @Sendable (Outcome) -> Void
    ) {
        let call = Call(request, begun: begun)
        let departure = rules.withLock { add(call, of: .completion(completion), timeout, to: &$0) }
        if let departure { BatchAttempt.send(departure, of: self, router) }
    }

    func outcome(of call: Call, timeout: Duration, of router: CallRouter) async -> Outcome {
        await withTaskCancellationHandler {
            await withUnsafeContinuation { task in
                let (isAdded, departure) = rules.withLock { rules -> (Bool, Rules.Departure?) in
                    Task.isCancelled ? (false, nil) : (true, add(call, of: .task(task), timeout, to: &rules))
                }
                if !isAdded { task.resume(returning: .cancelled(wasSent: false)) }
                if let departure { BatchAttempt.send(departure, of: self, router) }
            }
        } onCancel: {
            let (caller, wasWaiting) = rules.withLock { rules in (call.caller.take(), rules.remove { $0 === call }) }
            caller?.resume(returning: .cancelled(wasSent: !wasWaiting))
        }
    }

    private func add(_ call: Call, of caller: Caller, _ timeout: Duration, to rules: inout Rules) -> Rules.Departure? {
        call.caller = caller
        let byteCount = call.bytes.count + call.name.utf8.count + kind.overheadBytes
        rules.maximumBatchCount = call.maximumBatchCount
        return rules.add(call, byteCount: byteCount, deadline: call.begun + timeout, now: call.begun)
    }

    /// Returns the caller of each call, which must then be continued; nil for one that was cancelled.
    func takeCallers(of calls: ArraySlice<Call>) -> [Caller?] {
        calls.isEmpty ? [] : rules.withLock { _ in calls.map { $0.caller.take() } }
    }

    func sendAlone(_ calls: ArraySlice<Call>) {
        for caller in takeCallers(of: calls) { caller?.resume(returning: .alone) }
    }
}
