package import Raft

/// The calls that a ``BatchRouter`` needs: over TLS, or in the simulator.
package protocol DeliveryNetwork: Sendable {
    /// Makes one call, which ends within a few seconds.
    ///
    /// - Parameters:
    ///   - host: the one that is asked to pass the batches on; nil to find the group's leader and call that.
    ///   - done: gets a result for each batch, unless the whole call fails.
    func deliver(
        _ batches: [EncodedBatch], toGroup group: Int, through host: NodeID?,
        _ done: @escaping @Sendable (Result<[BatchResult], RaftError>) -> Void)
}

/// Takes the batches of all groups that a host leads to the leaders of their receivers.
///
/// Batches for the same group share a call. If a link is broken, the call goes through a third host. Nothing here is
/// needed for safety: after a failure, the sender repeats its batch.
package final class BatchRouter: BatchTransport {
    /// Forwarded batches never share a call with others, because they must take no second detour and go in a circle.
    private struct Lane: Hashable {
        let group: Int
        let isForwarded: Bool
    }

    private let network: any DeliveryNetwork
    private let detour: @Sendable (_ group: Int) -> Detour?
    private let queues = Locked<[Lane: BatchQueue]>([:])
    private let random: Locked<RandomSource>

    /// - Parameter detour: returns nil while the direct way is enough.
    package init(_ network: any DeliveryNetwork, seed: UInt64, detour: @escaping @Sendable (_ group: Int) -> Detour?) {
        self.network = network
        self.detour = detour
        random = Locked(RandomSource(seed: seed))
    }

    package func send(
        _ batch: EncodedBatch, toGroup group: Int, isForwarded: Bool, _ done: @escaping @Sendable (BatchResult) -> Void
    ) {
        let lane = Lane(group: group, isForwarded: isForwarded)
        let job = BatchQueue.Job(batch: batch, done: done)
        if let jobs = queues.withLock({ $0[lane, default: BatchQueue()].add(job) }) { begin(jobs, on: lane) }
    }

    private func begin(_ jobs: [BatchQueue.Job], on lane: Lane) {
        deliver(jobs.map(\.batch), on: lane) { [self] answer in
            let next = queues.withLock { $0[lane]?.ended() }
            switch answer {
            case .success(let results): for (job, result) in zip(jobs, results) { job.done(result) }
            case .failure(let error): for job in jobs { job.done(.failure(error)) }
            }
            if let next { begin(next, on: lane) }
        }
    }

    /// Tries both ways if there is a detour. If both fail, the error is that of the direct one.
    private func deliver(
        _ batches: [EncodedBatch], on lane: Lane, _ done: @escaping @Sendable (Result<[BatchResult], RaftError>) -> Void
    ) {
        guard !lane.isForwarded, let detour = detour(lane.group),
            let third = random.withLock({ detour.hosts.randomElement(using: &$0) })
        else { return network.deliver(batches, toGroup: lane.group, through: nil, done) }
        network.deliver(batches, toGroup: lane.group, through: detour.comesFirst ? third : nil) { [network] first in
            guard first.failure != nil else { return done(first) }
            network.deliver(batches, toGroup: lane.group, through: detour.comesFirst ? nil : third) { second in
                done(second.failure == nil || detour.comesFirst ? second : first)
            }
        }
    }
}
