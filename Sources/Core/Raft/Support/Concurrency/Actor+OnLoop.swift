extension Loop {
    /// Stops the program if the caller is not on this loop, in release builds too. Actors call it once per activation.
    ///
    /// Not `checkIsolated()`, whose default always traps: a program's own loop need not know its thread.
    func checkActivation() {
        precondition(isIsolatingCurrentContext() != false, "an actor of a node was activated outside its loop")
    }
}

extension Actor {
    /// Like ``onLoop(_:)``, but without an allocation, for calls that every write makes. `body` must capture nothing;
    /// pass what it needs as `argument`.
    @inline(__always)
    nonisolated func onLoop<Argument: Sendable>(
        _ argument: Argument, _ body: @escaping @Sendable (isolated Self, Argument) -> Void
    ) {
        #if DEBUG
            preconditionIsolated()
        #endif
        unsafeBitCast(body, to: (@Sendable (Self, Argument) -> Void).self)(self, argument)
    }

    /// The same with a value that `body` changes in place.
    @inline(__always)
    nonisolated func onLoop<Value: Sendable & ~Copyable, Argument: Sendable, Result: Sendable>(
        _ value: inout Value, _ argument: Argument,
        _ body: @escaping @Sendable (isolated Self, inout Value, Argument) -> Result
    ) -> Result {
        #if DEBUG
            preconditionIsolated()
        #endif
        return unsafeBitCast(body, to: (@Sendable (Self, inout Value, Argument) -> Result).self)(self, &value, argument)
    }

    /// Runs `body` isolated to this actor. The caller must already be on the actor's loop, so no hop is needed.
    ///
    /// Debug builds check each call. Release builds rely on ``Loop/checkActivation()``, because the runtime's check takes
    /// a twelfth of a write's time. See `docs/internals/decisions.md`.
    ///
    /// `body` must not capture the isolated `self` of another actor: that crashes Debian's Swift 6.2.
    @inline(__always)
    package nonisolated func onLoop<Result: Sendable>(_ body: (isolated Self) throws -> Result) rethrows -> Result {
        #if DEBUG
            preconditionIsolated()
        #endif
        // This is what assumeIsolated does after its check. Isolation does not change how a closure is called.
        return try withoutActuallyEscaping(body) { body in
            try unsafeBitCast(body, to: ((Self) throws -> Result).self)(self)
        }
    }
}
