/// Decides which of a host's batches for one group travel together. Pure.
///
/// With 32 groups there are 1,024 routes, so most batches have a single message, and a call for each would cost more than
/// the message. A batch leaves at once while few calls are under way, and otherwise with the others that wait.
struct BatchQueue {
    struct Job {
        let batch: EncodedBatch
        let done: @Sendable (BatchResult) -> Void
    }

    private static let maximumCallCount = 2
    /// A single batch may be larger.
    static let maximumRequest = SizeLimit(count: 256, bytes: 256 << 10)

    /// Few for each route, because a sender waits for the end of its batch.
    private var waiting: [Job] = []
    private var callCount = 0

    /// Returns the jobs to send now; nil if the batch must wait.
    mutating func add(_ job: Job) -> [Job]? {
        guard callCount < Self.maximumCallCount else {
            waiting.append(job)
            return nil
        }
        callCount += 1
        return [job]
    }

    /// Notes the end of a call, and returns the jobs to send next.
    mutating func ended() -> [Job]? {
        guard !waiting.isEmpty else {
            callCount -= 1
            return nil
        }
        var count = 0
        var entryCount = 0
        var byteCount = 0
        for job in waiting {
            entryCount += job.batch.count
            byteCount += job.batch.reduce(0) { $0 + $1.entry.count }
            let fits = entryCount <= Self.maximumRequest.count && byteCount <= Self.maximumRequest.bytes
            guard count == 0 || fits else { break }
            count += 1
        }
        defer { waiting.removeFirst(count) }
        return Array(waiting[..<count])
    }
}
