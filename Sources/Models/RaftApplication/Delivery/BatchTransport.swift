package import Raft

/// A message on its way to another group.
package struct EncodedDelivery: Sendable {
    /// For the receiver's log.
    package let entry: [UInt8]
    /// The span of the entry that has sent it. It enters no log.
    package var trace: TraceContext?

    package init(entry: [UInt8], trace: TraceContext? = nil) {
        self.entry = entry
        self.trace = trace
    }
}

/// Consecutive messages of one route.
package typealias EncodedBatch = [EncodedDelivery]

/// The receiver's encoded acknowledgement of a batch.
package typealias BatchResult = Result<[UInt8], RaftError>

/// Takes batches to the leaders of their groups. It may lose, delay and repeat them, but must end each call.
package protocol BatchTransport: Sendable {
    /// - Parameter isForwarded: whether another host has sent it, and cannot reach that leader itself.
    func send(
        _ batch: EncodedBatch, toGroup group: Int, isForwarded: Bool, _ done: @escaping @Sendable (BatchResult) -> Void)
}
