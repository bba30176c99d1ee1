internal import Raft
internal import RaftProtocol
internal import RaftTransport

/// Lets only a few large writes into the log at a time. Entries are applied in order, so a small write would otherwise wait
/// for all of them. The others wait here, where identities and their connections take turns.
final class LargeWrites: Sendable {
    /// Writes up to this size never wait. That includes all writes in batches.
    static let smallBytes = WriteBatchRequest.maximumRequestBytes
    /// The size of the large writes without a result; the last one may exceed it.
    static let windowBytes = 2 << 20
    /// A long round trip adds what is on its way at this rate, so that the window does not limit a long link.
    private static let bytesPerSecond = Double(100 << 20)

    /// Proposes a write that has waited for this long, and calls `done` with its result.
    typealias Propose = @Sendable (_ waited: Duration, _ done: @escaping @Sendable () -> Void) -> Void

    private struct Write {
        let byteCount: Int
        let since: Duration
        let propose: Propose
    }
    private struct State {
        var queue = FairQueue<Write>()
        var openBytes = 0
        var isProposing = false
    }

    private let roundTrip: @Sendable () -> Duration
    private let now: @Sendable () -> Duration
    private let state = Locked(State())

    /// - Parameter roundTrip: returns the longest one to another member.
    init(roundTrip: @escaping @Sendable () -> Duration, now: @escaping @Sendable () -> Duration) {
        self.roundTrip = roundTrip
        self.now = now
    }

    func add(byteCount: Int, of principal: Principal, _ memory: MemoryShare?, _ propose: @escaping Propose) {
        let write = Write(byteCount: byteCount, since: now(), propose: propose)
        update { $0.queue.append(write, of: principal, memory.map { ObjectIdentifier($0) }) }
    }

    /// A write may have its result before it returns. One caller at a time therefore proposes in a loop, without recursion.
    private func update(_ change: (inout State) -> Void) {
        let isFirst = state.withLock { state in
            change(&state)
            defer { state.isProposing = true }
            return !state.isProposing
        }
        guard isFirst else { return }
        let windowBytes = Self.windowBytes + Int(min(roundTrip() / .seconds(1), 0.2) * Self.bytesPerSecond)
        while let write = takeNext(within: windowBytes) {
            write.propose(now() - write.since) { [self, byteCount = write.byteCount] in
                update { $0.openBytes -= byteCount }
            }
        }
    }

    private func takeNext(within windowBytes: Int) -> Write? {
        state.withLock { state in
            let write = state.openBytes < windowBytes ? state.queue.popFirst() : nil
            state.openBytes += write?.byteCount ?? 0
            state.isProposing = write != nil
            return write
        }
    }
}
