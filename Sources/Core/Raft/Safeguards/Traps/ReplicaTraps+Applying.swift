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
            guard let entry = entries.entry(at: index) else { return (.applyingRun, nil) }
            return (part ?? TrapSubject(entry, of: Machine.Command.self), entry.id)
        }
        return try traps.run(scope, mayHang: true, body)
    }
}

extension ReplicaTraps {
    /// Records an error of the program's `apply` as a trap at that entry.
    ///
    /// Only the error's type is named, because other callers see the text.
    func recordError(_ error: any Error, at entry: Entry, of command: (some ReplicatedCommand).Type) {
        let part = error as? PartFailure
        let subject = (part?.subject ?? TrapSubject(entry, of: command))
            .adding(", by throwing \(type(of: part?.cause ?? error))")
        recordCulprit(ProcessEnd.Work(cluster: cluster, subject: subject, entry: entry.id))
    }
}

extension [EntryBatch] {
    func entry(at index: LogIndex) -> Entry? {
        first { $0.firstIndex <= index && index <= $0.lastIndex }.map { $0[index.distance(above: $0.firstIndex)] }
    }
}
