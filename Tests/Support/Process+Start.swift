package import Foundation
internal import Raft

private let starting = Locked(())

extension Process {
    /// Starts the process, but never at the same time as another one. Tests must use it instead of `run()`.
    ///
    /// Foundation learns that a child has ended when a socket that the child has inherited is closed. On Linux it first
    /// lists the descriptors that a child must not keep, and then starts it. So a child can inherit the socket of one that
    /// another thread starts in between, whose end then goes unnoticed for as long as the first child runs.
    package func start() throws { try starting.withLock { _ in try run() } }
}
