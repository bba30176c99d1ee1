internal import RaftPlatform

// This package uses a few things that Swift does not promise. With a compiler that is not named here, each has a fallback or a
// check: see docs/internals/swift-interfaces.md. On macOS the runtime comes with the system, so the compiler's version says
// nothing about it.

#if !(os(Linux) && compiler(>=6.3) && !compiler(>=6.4))
    let isCompilerTested = false
#elseif DEBUG
    let isCompilerTested = getenv("RAFT_UNTESTED_COMPILER") == nil
#else
    let isCompilerTested = true
#endif

extension Unmanaged {
    /// Uses the object, which something else keeps alive. With a tested compiler that needs no retain and release.
    @inline(__always)
    func withObject<Result>(_ body: (Instance) -> Result) -> Result {
        isCompilerTested ? _withUnsafeGuaranteedRef(body) : body(takeUnretainedValue())
    }
}
