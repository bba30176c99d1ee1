/// Finds out whether a state machine implements ``StateMachine/lastApplied``, as only one with files of its own does.
///
/// The property's value cannot tell, because empty files also give nil. By the next start it would be too late: such a
/// machine would have lost the sessions that `write` has used meanwhile.
enum DefaultLastApplied {
    @TaskLocal private static var wasRead: Locked<Bool>?

    /// Called by the default implementation.
    static func noteRead() { wasRead?.withLock { $0 = true } }

    static func isUsed(by machine: inout some StateMachine) -> Bool {
        let answer = Locked(false)
        $wasRead.withValue(answer) { _ = machine.lastApplied }
        return answer.withLock { $0 }
    }
}
