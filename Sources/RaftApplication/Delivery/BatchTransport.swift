package import Raft

/// Consecutive messages of one route, encoded as entries for the receiver's log.
package typealias EncodedBatch = [[UInt8]]

/// The receiver's encoded acknowledgement of a batch.
package typealias BatchResult = Result<[UInt8], RaftError>

/// Takes batches to the leaders of their groups. It may lose, delay and repeat them, but must end each call.
package protocol BatchTransport: Sendable {
    /// - Parameter isForwarded: whether another host has sent it, and cannot reach that leader itself.
    func send(
        _ batch: EncodedBatch, toGroup group: Int, isForwarded: Bool, _ done: @escaping @Sendable (BatchResult) -> Void)
}
