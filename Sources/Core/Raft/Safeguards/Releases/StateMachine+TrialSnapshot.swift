extension StateMachine {
    /// Why a snapshot of this state would fail; nil if it would not. Nothing may change the state meanwhile.
    package var snapshotFault: String? {
        guard Self.makesSnapshots else { return nil }
        var own = self
        return Result { try own.snapshot().write { _ in } }.failure.map(CodedValue.reason)
    }
}
