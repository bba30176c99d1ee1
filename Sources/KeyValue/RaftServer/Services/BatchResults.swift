internal import Raft
internal import RaftClient
internal import RaftTransport

/// Collects the answers to the writes of a batch, which arrive in any order.
struct BatchResults {
    typealias Answer = Result<[UInt8], RPCStatus>

    private var answers: [Answer?]
    private var missingCount: Int

    init(count: Int) {
        answers = Array(repeating: nil, count: count)
        missingCount = count
    }

    /// Returns all answers once, with the last one. As for any call, only the first answer to a write counts.
    mutating func set(_ answer: Answer, at position: Int) -> [Answer]? {
        guard answers[position] == nil else { return nil }
        answers[position] = answer.mapError { RPCStatus($0.code, $0.message.cut(toBytes: 1024), details: $0.details) }
        missingCount -= 1
        return missingCount == 0 ? answers.compactMap { $0 } : nil
    }

    /// Returns a call for each write. The batch is answered when all of them are.
    static func split(_ call: ServerCall, _ batch: WriteBatchRequest) -> [ServerCall] {
        let results = Locked(BatchResults(count: batch.requests.count))
        let splitter = ServerCall.Splitter(call, into: batch.method) { position, answer in
            guard let answers = results.withLock({ $0.set(answer, at: position) }) else { return }
            var failures: [RPCStatus.Code] = []
            for case .failure(let status) in answers { failures.append(status.code) }
            call.count(failures: failures)
            call.respond(BatchResponse(results: answers).encoded())
        }
        return batch.requests.indices.map { splitter.call(at: $0, Array(batch.requests[$0])) }
    }
}
