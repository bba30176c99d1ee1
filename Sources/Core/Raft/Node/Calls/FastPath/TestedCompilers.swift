// The fast path for tasks relies on what Swift does not promise: the representation of the default executor, that a hop to
// an actor in a function without optimization is kept, and `_withUnsafeGuaranteedRef`. Before a new compiler is named here,
// the tests must pass with it in a debug and in a release build. See `docs/decisions/cost-of-a-call.md`.
// On macOS the runtime comes with the system, so the compiler's version says nothing about it.

#if os(Linux) && compiler(>=6.3) && !compiler(>=6.4)
    let isFastPathTested = true
#else
    let isFastPathTested = false
#endif
