internal import RaftProtocol
internal import RaftTransport

/// The results of batches that did not fit into one response, until their clients ask for them.
///
/// A command cannot be asked again instead: its session need not have kept the reply.
package final class KeptResults: Sendable {
    /// Counts as answers of the caller's connection for as long as it exists.
    final class Rest: @unchecked Sendable {
        // @unchecked: changed only before it is kept.
        fileprivate let principal: Principal
        fileprivate private(set) var results: [Responder.CallResult] = []
        /// See ``Responder/entries``.
        fileprivate let entries: [AppliedEntry]
        private let memory: MemoryShare?
        private var byteCount = 0

        init(of call: ServerCall, entries: [AppliedEntry]) {
            principal = call.principal
            memory = call.answerMemory
            self.entries = entries
        }

        deinit { memory?.change(by: -byteCount) }

        /// Returns what it has kept: a failure if there is no memory.
        func append(_ result: Responder.CallResult) -> Responder.CallResult {
            let result = memory?.overrun.map { .failure($0) } ?? result
            results.append(result)
            byteCount += result.byteCount
            memory?.change(by: result.byteCount)
            return result
        }
    }

    private let loop: any Loop
    private let rests = Locked<[UInt64: Rest]>([:])

    init(_ loop: any Loop) { self.loop = loop }

    /// Returns the number by which the client asks. It is random, so that one from before a restart finds nothing.
    func keep(_ rest: Rest, for timeout: Duration?) -> UInt64 {
        let number = UInt64.random(in: 1 ... .max)
        rests.withLock { $0[number] = rest }
        loop.after(
            min(timeout ?? ServerCall.longestWait, ServerCall.longestWait),
            Block { [rests] in _ = rests.withLock { $0.removeValue(forKey: number) } })
        return number
    }

    package func contains(_ number: UInt64) -> Bool { rests.withLock { $0[number] != nil } }

    /// Serves ``ClientMethods/readRest``.
    func serve(_ call: ServerCall) throws(RPCStatus) {
        let number = try ReadRestRequest(decoding: call.request).rest
        let rest = rests.withLock { $0[number]?.principal == call.principal ? $0.removeValue(forKey: number) : nil }
        guard let results = rest?.results, let entries = rest?.entries else {
            throw RPCStatus(
                .notFound, "this node keeps no results \(number) for \(call.principal); ask for them sooner")
        }
        Responder(call: call, kept: self, entries: entries).respond(count: results.count) { results[$0] }
    }
}
