/// A log store that several nodes share, so that one sync serves all of them. A write does not block a thread.
package protocol QueueingLogStore: LogStore {
    /// The ``LogStore/shortage`` after a write, or the error of ``LogStore/write(_:)``.
    typealias Outcome = Result<RaftError?, RaftError>

    /// Like ``LogStore/write(_:)``. Called on the node's loop; `completion` is called there later.
    ///
    /// - Parameter skippable: lets the store leave out `completion`, if that saves a wake-up of the node's loop.
    func write(
        _ operations: [LogOperation], skippable: (any SkippableCompletion)?,
        completion: @escaping @Sendable (Outcome) -> Void)
}

/// The completion of a write for which its node may not be waiting.
package protocol SkippableCompletion: AnyObject, Sendable {
    /// Call it on the disk loop, once the write is durable and no room is short.
    ///
    /// - Returns: true if the node finds that out in its next step. The completion must not be called then.
    func succeedIfUnawaited() -> Bool
}
