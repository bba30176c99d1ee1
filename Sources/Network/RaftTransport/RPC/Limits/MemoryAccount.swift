/// The memory that a listener spends on its clients, in all protocols: ``TransportLimits/maximumMemoryBytes``.
///
/// Requests and answers have separate pools. A request is held until its answer is built, so in one pool they could
/// wait for each other forever.
struct MemoryAccount: Sendable {
    let requests: MemoryPool
    let answers: MemoryPool

    init(_ limits: TransportLimits) {
        let third = limits.maximumMemoryBytes / 3
        requests = MemoryPool(maximumBytes: third, maximumConnectionBytes: .max)
        answers = MemoryPool(
            maximumBytes: limits.maximumMemoryBytes - third, maximumConnectionBytes: limits.maximumQueuedBytes / 4)
    }
}
