package import Raft

/// What a host needs of a node whose actors get messages.
package protocol BatchReceiver: AnyObject, Sendable {
    /// Applies a batch, if this node leads.
    ///
    /// - Parameters:
    ///   - loop: where the program's decoders run after a pause. Otherwise they run on the calling thread.
    ///   - done: gets the acknowledgement.
    func receive(_ batch: EncodedBatch, on loop: any Loop, _ done: @escaping @Sendable (BatchResult) -> Void)

    /// How this node reaches the leaders of groups; nil until its host is ready for that.
    var transport: (any BatchTransport)? { get }

    /// Returns the progress after all that is committed. A backup pauses no group until all have answered this.
    func progress(_ done: @escaping @Sendable (Result<DeliveryProgress, RaftError>) -> Void)

    /// For a backup: takes and forgets no messages until ``saveAndResume(_:)``, or for a few seconds.
    ///
    /// If all groups pause before any is saved, then all that a snapshot has received was sent before the other snapshots.
    func pause(_ done: @escaping @Sendable (Result<DeliveryProgress, RaftError>) -> Void)

    /// Makes a snapshot, and ends the pause as soon as that has its view of the state.
    func saveAndResume(_ done: @escaping @Sendable (Result<SnapshotManifest, RaftError>) -> Void)
}

extension BatchReceiver {
    /// Receives all batches of one call from a host.
    ///
    /// - Parameters:
    ///   - forwards: whether the caller has taken a ``Detour``, so that a follower must pass the batches on.
    ///   - done: gets a result for each batch, or the error that sends the caller to the leader.
    package func receive(
        batches: [EncodedBatch], forwards: Bool, on loop: any Loop,
        _ done: @escaping @Sendable (Result<[BatchResult], RaftError>) -> Void
    ) {
        guard !batches.isEmpty else { return done(.success([])) }
        let results = Locked([BatchResult?](repeating: nil, count: batches.count))
        for (position, batch) in batches.enumerated() {
            let ended: @Sendable (BatchResult) -> Void = { result in
                let all = results.withLock { results in
                    results[position] = result
                    return results.contains { $0 == nil } ? nil : results.compactMap { $0 }
                }
                guard let all else { return }
                // The caller then repeats the whole call at the leader, which ignores what has arrived before.
                let redirection = all.lazy.compactMap(\.failure).first { $0.code == .notLeader }
                done(redirection.map { .failure($0) } ?? .success(all))
            }
            receive(batch, on: loop) { [self] result in
                let knowsLeader = result.failure?.code == .notLeader && result.failure?.leader != nil
                guard forwards, knowsLeader, let transport, let group = Self.destination(of: batch) else {
                    return ended(result)
                }
                transport.send(batch, toGroup: group, isForwarded: true, ended)
            }
        }
    }

    private static func destination(of batch: EncodedBatch) -> Int? {
        guard let first = batch.first, case .delivery(let delivery)? = try? DeliveryEntry(command: first.entry[...])
        else {
            return nil
        }
        return Int(delivery.route.destination)
    }
}
