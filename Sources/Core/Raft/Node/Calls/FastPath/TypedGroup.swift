/// A ``CommandGroup`` with its outputs.
final class TypedGroup<Output: Sendable>: CommandGroup, @unchecked Sendable {
    // @unchecked: only the Applier writes the variables. Others read the outputs that the group counts as answered.

    /// Not an array, whose type would be looked up at run time for each output.
    private var outputs: UnsafeMutablePointer<Output>?
    private var outputCount = 0

    deinit { outputs?.deinitialize(count: outputCount).deallocate() }

    /// - Parameter position: Below ``CommandGroup/answeredCount``.
    func output(at position: Int) -> Output { outputs.unsafelyUnwrapped[position] }

    /// The pending call of the group. It stands at the index of each command, and is given each output.
    ///
    /// An object of its own, because the node still counts references to it while the callers read their outputs.
    final class Call: TypedCall<Output>, @unchecked Sendable {
        // @unchecked: see the superclass.
        private let group: TypedGroup

        required init(_ group: TypedGroup) { self.group = group }

        override func succeed(_ output: Output) { _ = succeed(from: [output], at: 0, ofEntry: 0, maximumCount: 1) }

        override func succeed(from values: [Output], at position: Int, ofEntry _: LogIndex, maximumCount: Int) -> Int {
            let count = min(maximumCount, group.count - group.outputCount)
            // A group that has failed may have missed outputs, so it does not know how many of these are its own.
            guard count > 0, !isSettled else { return 1 }
            let outputs = group.outputs ?? .allocate(capacity: group.count)
            group.outputs = outputs
            for number in 0..<count { (outputs + group.outputCount + number).initialize(to: values[position + number]) }
            group.outputCount += count
            if group.outputCount == group.count { endRun() }
            return count
        }

        override var failsAsGroup: Bool { group.count > 1 }

        override func endRun() { group.answer(first: group.outputCount) }

        override func failed(_ error: RaftError) { group.fail(error) }
    }
}
