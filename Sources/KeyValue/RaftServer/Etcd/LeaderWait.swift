internal import NIOCore
internal import Raft
internal import RaftEtcd
internal import RaftTransport
internal import Synchronization

/// The wait of one request for a leader.
struct LeaderWait: Sendable {
    /// The longest wait: that of etcd with its default settings.
    static let longest = Duration.seconds(7)
    /// The maximum size of all requests that wait at a node. Others fail at once.
    static let maximumBytes = 64 << 20

    fileprivate let began = NIODeadline.now()
    fileprivate let byteCount: Int
    fileprivate var pause = Duration.milliseconds(10)

    fileprivate init(byteCount: Int) { self.byteCount = byteCount }

    /// What is left of the caller's time.
    func rest(of timeout: Duration) -> Duration { max(timeout - waited, .milliseconds(1)) }

    fileprivate var waited: Duration { .nanoseconds((NIODeadline.now() - began).nanoseconds) }
}

extension EtcdStore {
    /// Fails a request, or makes it again soon if it had no effect because there was no leader.
    ///
    /// Etcd lets requests wait like this, so its clients do not repeat writes themselves. Without it, some of their writes
    /// would fail in every election.
    ///
    /// - Parameters:
    ///   - isLeaderless: whether the missing leader is the reason.
    ///   - wait: the wait of this request so far; nil after its first attempt.
    ///   - byteCount: the approximate size of the request. Needed only once.
    ///   - again: makes the next attempt.
    func fail<Value>(
        _ error: RPCStatus, isLeaderless: Bool, after wait: LeaderWait?, _ caller: EtcdCaller,
        byteCount: @autoclosure () -> Int = 0, _ answer: Answer<Value>, again: @escaping @Sendable (LeaderWait) -> Void
    ) {
        let isWaiting =
            isLeaderless && waitForLeader(wait ?? LeaderWait(byteCount: byteCount() + 1024), caller, again: again)
        if !isWaiting { answer(.failure(error)) }
    }

    /// - Returns: false if the request must fail now.
    private func waitForLeader(
        _ earlier: LeaderWait, _ caller: EtcdCaller, again: @escaping @Sendable (LeaderWait) -> Void
    ) -> Bool {
        var wait = earlier
        let pause = wait.pause
        guard !isRemoved, !caller.requiresLeader,
            wait.waited + pause < min(caller.timeout ?? LeaderWait.longest, LeaderWait.longest)
        else {
            return false
        }
        guard waitingBytes.add(wait.byteCount, ordering: .relaxed).newValue <= LeaderWait.maximumBytes else {
            waitingBytes.subtract(wait.byteCount, ordering: .relaxed)
            return false
        }
        wait.pause = min(pause * 2, .milliseconds(100))
        eventLoop.scheduleTask(in: pause.timeAmount) { [self, wait] in
            waitingBytes.subtract(wait.byteCount, ordering: .relaxed)
            again(wait)
        }
        return true
    }
}
