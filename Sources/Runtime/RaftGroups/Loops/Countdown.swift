internal import Raft

/// Calls a function on a loop once all parts of some work are done.
final class Countdown: Sendable {
    private let left = Locked(1)
    private let loop: any Loop
    private let done: Block

    init(on loop: any Loop, _ done: @escaping @Sendable () -> Void) {
        self.loop = loop
        self.done = Block(done)
    }

    /// Adds a part, and returns what to call at its end, on any thread.
    func add() -> @Sendable () -> Void {
        left.withLock { $0 += 1 }
        return begin
    }

    /// Call it after the last ``add()``.
    @Sendable func begin() {
        let isLast = left.withLock { left in
            left -= 1
            return left == 0
        }
        if isLast { loop.post(done) }
    }
}
