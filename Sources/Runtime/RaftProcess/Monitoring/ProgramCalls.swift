internal import Raft
internal import RaftProtocol
internal import RaftTransport

/// Adds the calls that a program makes on its own node to those of the node's clients, as two more methods. So the status
/// and the metrics treat both alike.
struct ProgramCalls: Sendable {
    // Nothing serves these methods. Their numbers only keep their counts apart from those of the others.
    static let write = Method(id: .max, name: "raft.client.program/Write", purpose: .client, roles: [.client])
    static let read = Method(id: .max - 1, name: "raft.client.program/Read", purpose: .client, roles: [.client])
    /// The interval at which ``flush()`` must be called, because a program's own backend for metrics never asks.
    static let interval = Duration.seconds(1)

    let writes: CallCounter
    let reads: CallCounter
    private let metrics: TransportMetrics

    init(_ metrics: TransportMetrics, clock: any Loop) {
        func counter(of method: Method) -> CallCounter {
            CallCounter(clock: clock) { latency in
                metrics.took(method, latency)
            } onFailure: { error, count in
                metrics.ended(method, RPCStatus.Code(error.code), count: count)
            }
        }
        writes = counter(of: Self.write)
        reads = counter(of: Self.read)
        self.metrics = metrics
    }

    /// Passes on the calls that have succeeded since the last time.
    func flush() {
        metrics.ended(Self.write, .ok, count: writes.takeSuccessCount())
        metrics.ended(Self.read, .ok, count: reads.takeSuccessCount())
    }
}
