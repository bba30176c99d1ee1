/// A ``CommandGroup`` with its outputs.
final class TypedGroup<Output: Sendable>: CommandGroup, @unchecked Sendable {
    // @unchecked: one thread writes the variables: the Applier's, or the one that has the leader's replies. Others read the
    // outputs that the group counts as answered.

    /// Not an array, whose type would be looked up at run time for each output. The place of a refused command stays
    /// uninitialized.
    private var outputs: UnsafeMutablePointer<Output>?
    /// The number of commands with an output or a refusal.
    private var filledCount = 0

    deinit {
        guard let outputs else { return }
        for position in 0..<filledCount where refusal(at: position) == nil {
            (outputs + position).deinitialize(count: 1)
        }
        outputs.deallocate()
    }

    /// - Parameter position: Below ``CommandGroup/answeredCount``, and without a ``CommandGroup/refusal(at:)``.
    func output(at position: Int) -> Output { outputs.unsafelyUnwrapped[position] }

    /// The place of the next output.
    private func nextOutput() -> UnsafeMutablePointer<Output> {
        let outputs = self.outputs ?? .allocate(capacity: count)
        self.outputs = outputs
        return outputs + filledCount
    }

    /// The pending call of the group. It stands at the index of each command, and is given each answer.
    ///
    /// An object of its own, because the node still counts references to it while the callers read their outputs.
    final class Call: TypedCall<Output>, @unchecked Sendable {
        // @unchecked: see the superclass.
        private let group: TypedGroup

        required init(_ group: TypedGroup) { self.group = group }

        /// A group that has failed may have missed answers, so it does not know which of the later ones are its own.
        private var missingCount: Int { isSettled ? 0 : group.count - group.filledCount }

        private func noteFilled(_ count: Int) {
            group.filledCount += count
            if group.filledCount == group.count { endRun() }
        }

        override func succeed(_ output: Output) {
            guard missingCount > 0 else { return }
            group.nextOutput().initialize(to: output)
            noteFilled(1)
        }

        override func succeed(from values: [Output], at position: Int, ofEntry _: LogIndex, maximumCount: Int) -> Int {
            let count = min(maximumCount, missingCount)
            guard count > 0 else { return 1 }
            let outputs = group.nextOutput()
            for number in 0..<count { (outputs + number).initialize(to: values[position + number]) }
            noteFilled(count)
            return count
        }

        override func refuse(at _: Int, _ error: RaftError) { refuseNext(error) }

        override func refuse(entry _: LogIndex, _ error: RaftError) { refuseNext(error) }

        private func refuseNext(_ error: RaftError) {
            guard missingCount > 0 else { return }
            group.setRefusal(error, at: group.filledCount)
            noteFilled(1)
        }

        override var failsAsGroup: Bool { group.count > 1 }

        override func endRun() { group.answer(first: group.filledCount) }

        override func failed(_ error: RaftError) { group.fail(error) }
    }
}
