/// An error that may say that a call has to wait for a rollout. The errors of nodes and of clients both can.
package protocol RolloutError: Error {
    /// Whether the call needs a release that not all members run, or whose version is not in use yet.
    var needsUpgrade: Bool { get }
}

extension RaftError: RolloutError {
    package var needsUpgrade: Bool { code == .unsupportedByMembers }
}
