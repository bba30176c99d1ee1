extension StateMachine {
    /// Why a snapshot of this state would fail; nil if it would not. Call it only if a copy is independent.
    package var snapshotFault: String? {
        guard Self.makesSnapshots else { return nil }
        var own = self
        return Result { try own.snapshot().write { _ in } }.failure.map(CodedValue.reason)
    }
}
