extension Actor {
    /// Checks in debug builds that the caller is on this actor's loop. Release builds do not check; see
    /// `docs/decisions/calls-between-actors.md`.
    @inline(__always)
    nonisolated func checkOnLoop() {
        #if DEBUG
            preconditionIsolated()
        #endif
    }

    /// Like ``onLoop(_:)``, but without an allocation, for calls that every write makes. `body` must capture nothing;
    /// pass what it needs as `argument`.
    @inline(__always)
    nonisolated func onLoop<Argument: Sendable>(
        _ argument: Argument, _ body: @escaping @Sendable (isolated Self, Argument) -> Void
    ) {
        #if DEBUG
            assumeIsolated { body($0, argument) }
        #else
            unsafeBitCast(body, to: (@Sendable (Self, Argument) -> Void).self)(self, argument)
        #endif
    }

    /// Runs `body` isolated to this actor. The caller must already be on the actor's loop, so no hop is needed.
    ///
    /// Debug builds check this, like `assumeIsolated` in the standard library. Release builds do not, because the check
    /// also asks the runtime for the main executor, which took a twelfth of a write's time. See
    /// `docs/decisions/calls-between-actors.md`.
    @inline(__always)
    nonisolated func onLoop<Result: Sendable>(_ body: (isolated Self) throws -> Result) rethrows -> Result {
        #if DEBUG
            return try assumeIsolated(body)
        #else
            // This is what assumeIsolated does after its check. Isolation does not change how a closure is called.
            return try withoutActuallyEscaping(body) { body in
                try unsafeBitCast(body, to: ((Self) throws -> Result).self)(self)
            }
        #endif
    }
}
