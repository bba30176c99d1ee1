extension ReplicaTraps? {
    /// Applies a run in a scope that names the command at work, for the case that it traps or hangs.
    ///
    /// - Parameter progress: where the state machine notes the command that it is applying.
    func applying<Machine: StateMachine, Value>(
        _ entries: [EntryBatch], to _: Machine.Type, progress: FailedCommand, _ body: () throws -> Value
    ) throws -> Value {
        guard let traps = self else { return try body() }
        if let refusal = traps.refusal(of: .applyingRun) { throw refusal }
        let scope = TrapScope(traps, command: progress) {
            let index = progress.currentIndex
            let part = progress.part
            // A migration runs between commands, and the next one is not to blame.
            if let part, part.activity == .state { return (part, nil) }
            guard let batch = entries.first(where: { $0.firstIndex <= index && index <= $0.lastIndex }) else {
                return (.applyingRun, nil)
            }
            let entry = batch[index.distance(above: batch.firstIndex)]
            return (part ?? TrapSubject(entry, of: Machine.Command.self), entry.id)
        }
        return try traps.run(scope, mayHang: true, body)
    }
}
