internal import DequeModule
package import NIOCore
internal import Synchronization

/// The part of a ``MemoryPool`` that one connection holds. Any thread may use it.
package final class MemoryShare: @unchecked Sendable {
    // @unchecked: `waiters` and `isClosed` are used only while the pool is locked.
    package typealias Resume = @Sendable (Result<MemoryTurn, RPCStatus>) -> Void

    struct Waiter {
        let call: UInt32
        let deadline: NIODeadline
        let resume: Resume
    }

    /// Messages up to this size do not wait behind larger ones, and are counted only while a socket cannot take them.
    package static let smallBytes = 16 << 10

    private let pool: MemoryPool
    let principal: Principal
    let identity: MemoryPool.Identity
    let held = Atomic<Int>(0)
    var waiters: Deque<Waiter> = []
    var isClosed = false

    init(_ pool: MemoryPool, _ principal: Principal, _ identity: MemoryPool.Identity) {
        self.pool = pool
        self.principal = principal
        self.identity = identity
    }

    var byteCount: Int { held.load(ordering: .relaxed) }

    /// Whether a message of any size may be allocated now.
    package var hasRoom: Bool { pool.hasRoom(for: self) }

    /// Whether a message of at most ``smallBytes`` may be. A connection whose client keeps up always has that room.
    package var hasRoomForSmall: Bool {
        let byteCount = byteCount
        return byteCount < Self.smallBytes || (byteCount < .max && pool.byteCount < pool.maximumBytes)
    }

    /// Whether a message of this size may be sent now.
    package func hasRoom(for byteCount: Int) -> Bool { byteCount <= Self.smallBytes ? hasRoomForSmall : hasRoom }

    /// Whether the connection holds as much as it may, whatever others hold.
    package var isFull: Bool { byteCount >= pool.maximumConnectionBytes }

    /// The error that replaces a large answer which must not be queued; nil if it may be.
    ///
    /// A write cannot wait for room, because the size of its result is known only when it is applied. This is the last
    /// resort against a client that asks for such results much faster than it reads them.
    package var overrun: RPCStatus? { pool.isOverrun(by: self) ? Self.dropped : nil }

    /// Counts bytes that were allocated, or released if `difference` is negative.
    package func change(by difference: Int) { pool.change(self, by: difference) }

    /// Waits for room.
    ///
    /// - Parameters:
    ///   - call: the id by which ``cancel(_:)`` finds the wait.
    ///   - resume: called once, on any thread: with the turn, or with the reason why the wait has ended without one.
    package func wait(call: UInt32, timeout: Duration? = nil, resume: @escaping Resume) {
        let deadline = timeout.map { NIODeadline.now() + $0.timeAmount } ?? .distantFuture
        if !pool.add(Waiter(call: call, deadline: deadline, resume: resume), to: self) { resume(.failure(Self.gone)) }
    }

    /// Ends the wait of a call that its client has cancelled.
    package func cancel(_ call: UInt32) {
        let cancelled = pool.removeWaiters(of: self) { waiters in
            waiters.firstIndex { $0.call == call }.map { [waiters.remove(at: $0)] } ?? []
        }
        for waiter in cancelled { waiter.resume(.failure(Self.gone)) }
    }

    /// Ends the waits whose timeouts have passed.
    package func expire(at now: NIODeadline) {
        let late = pool.removeWaiters(of: self) { waiters in
            let late = waiters.filter { $0.deadline <= now }
            if !late.isEmpty { waiters.removeAll { $0.deadline <= now } }
            return Array(late)
        }
        for waiter in late { waiter.resume(.failure(Self.late)) }
    }

    /// Releases all bytes and ends all waits. Later changes have no effect.
    func close() { for waiter in pool.close(self) { waiter.resume(.failure(Self.gone)) } }

    private static let gone = RPCStatus(.cancelled, "the caller cancelled")
    /// Not `resourceExhausted`: clients take that as proof that the call had no effect.
    private static let dropped = RPCStatus(
        .unknown,
        "the call was executed, but there is no memory for its result; read earlier answers faster, or raise --max-memory"
    )
    private static let late = RPCStatus(
        .deadlineExceeded,
        "the call waited for memory until its deadline; read earlier answers faster, or raise --max-memory")
}
