internal import Raft

/// What an entry without a time has done although it must not. A class, because reading the time mutates nothing.
final class ContextMisuse: Sendable {
    fileprivate let action = Locked<String?>(nil)

    func note(_ action: String) { self.action.withLock { $0 = action } }
}

extension ApplicationContext {
    /// Applies a command that was written in the form of a plain state machine.
    mutating func withoutTime<Output>(_ apply: (inout Self) throws -> Output) throws -> Output {
        let noted = ContextMisuse()
        misuse = noted
        defer { misuse = nil }
        // Its member may not have known yet that the version had risen.
        if Machine.firstVersion > 0 { version = min(version, Machine.firstVersion - 1) }
        let output = try apply(&self)
        guard let action = noted.action.withLock({ $0 }) else { return output }
        throw RaftError(
            .stateMachine,
            "the entry has no time, because it was written before \(Machine.self) became an application, but `apply` \(action) for it. Members that have applied it earlier would have another state; do that only `if context.hasTime`"
        )
    }
}
