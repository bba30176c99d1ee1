/// A state machine whose whole state is in memory. A `Codable` one need not declare this.
///
/// Each start restores the newest snapshot, if there is one, and applies every later committed command again. A state in
/// files would count those twice, so it implements ``StateMachine/lastApplied`` instead.
public protocol InMemoryStateMachine: StateMachine {}

extension InMemoryStateMachine {
    public var lastApplied: LogID? { DefaultLastApplied.read() }
}

extension StateMachine where Self: Codable {
    public var lastApplied: LogID? { DefaultLastApplied.read() }
}

/// Chooses between the two above.
extension InMemoryStateMachine where Self: Codable {
    public var lastApplied: LogID? { DefaultLastApplied.read() }
}

extension StateMachine {
    @available(
        *, unavailable,
        message:
            "say where the state is: conform to InMemoryStateMachine, or, for a state in files, implement `var lastApplied: LogID?` as in docs/library/own-parts.md"
    )
    @_documentation(visibility: internal)
    public var lastApplied: LogID? { nil }

    /// Whether ``lastApplied`` is the default. Its value cannot tell, because empty files also give nil.
    var isInMemory: Bool {
        let answer = Locked(false)
        DefaultLastApplied.$wasRead.withValue(answer) { _ = lastApplied }
        return answer.withLock { $0 }
    }
}

private enum DefaultLastApplied {
    @TaskLocal static var wasRead: Locked<Bool>?

    static func read() -> LogID? {
        wasRead?.withLock { $0 = true }
        return nil
    }
}
