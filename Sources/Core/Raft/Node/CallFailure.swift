/// What the errors of nodes and of clients both say about a call that has to wait.
package protocol CallFailure: Error {
    /// Whether the call needs a release that not all members run, or whose version is not in use yet.
    var needsUpgrade: Bool { get }
    /// Whether the call is held, after a trap or by an operator.
    var isHeld: Bool { get }
}

extension RaftError: CallFailure {
    package var needsUpgrade: Bool { code == .unsupportedByMembers }
}
