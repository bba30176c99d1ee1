/// A unit of work for a ``Loop``. Actors use it to wake each other.
///
/// Deliberately not generic: a generic override behind a non-generic base class runs unspecialized, at three times the
/// cost.
public protocol Activated: AnyObject, Sendable {
    /// Does the work. Called on the loop that it was posted to.
    nonisolated func activate()
    /// Called instead of ``activate()`` if the loop has ended, so that waiting callers can be informed. May be called
    /// more than once, and on any thread. A loop that cannot detect its end need not call it.
    nonisolated func loopEnded()
}

extension Activated {
    public nonisolated func loopEnded() {}
}

/// A time on a loop's clock, measured from some fixed point. Never the wall clock.
///
/// The clock must continue while the computer is suspended, or the loop must show the gap when it wakes up.
public typealias Instant = Duration

/// A thread on which actors run, with an executor, wake-ups, timers and a clock.
///
/// In production this can be a NIO event loop or a ``ThreadLoop``; tests use the seeded simulator. Work runs one unit
/// at a time, in the order in which it was posted.
public protocol Loop: SerialExecutor {
    /// Runs `unit` soon. Can be called from any thread. If the loop has ended, calls ``Activated/loopEnded()`` instead.
    func post(_ unit: any Activated)
    /// Runs `unit` once, after at least `delay`. Can be called from any thread. It cannot be cancelled: the unit must
    /// check whether its work is still due.
    func after(_ delay: Duration, _ unit: any Activated)
    var now: Instant { get }
    #if os(macOS)
        // `SerialExecutor` has this only since macOS 26. Without the attribute, calls would go through its table.
        /// Whether the caller is on this loop; nil if the loop cannot tell.
        @_nonoverride func isIsolatingCurrentContext() -> Bool?
    #endif
}

extension Loop {
    /// Implements `enqueue` with ``post(_:)``.
    package func post(job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        let unit = Block { [self] in job.runSynchronously(on: asUnownedSerialExecutor()) }
        post(unit)
        // Swift does not retain an executor during `enqueue`, so the job could free this loop before `post` has returned.
        extendLifetime(unit)
    }
}

#if os(macOS)
    extension Loop {
        public func isIsolatingCurrentContext() -> Bool? { nil }
    }
#endif
