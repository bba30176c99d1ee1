/// What the errors of nodes and of clients both say about a call that has to wait.
package protocol CallFailure: Error {
    /// Whether the call needs a release that not all members run, or whose version is not in use yet.
    var needsUpgrade: Bool { get }
    /// Whether the call is held, after a trap or by an operator.
    var isHeld: Bool { get }
}

extension CallFailure {
    package var mustWait: Bool { needsUpgrade || isHeld }

    /// Call it in the caller's task, on an error that the program is about to get.
    package func noted() -> Self {
        if mustWait { WaitingCalls.hasOccurred?.withLock { $0 = true } }
        return self
    }
}

/// Tells whoever runs a program's code that one of its calls has to wait, whatever the program makes of the error.
package enum WaitingCalls {
    @TaskLocal package static var hasOccurred: Locked<Bool>?
}

extension RaftError: CallFailure {
    package var needsUpgrade: Bool { code == .unsupportedByMembers }
}
