/// Makes a change in many groups, a few at a time. One group that fails does not hold up the others.
enum EachGroup {
    /// Not a tuple, which Swift 6.3 miscompiles here: see docs/internals/swift-interfaces.md.
    private struct Outcome {
        let name: String
        let text: String
        var error: RaftClientError?
    }

    private static let concurrentCount = 8

    /// Prints the progress on standard error, and returns the errors.
    ///
    /// - Parameter change: gets the position of a name, and returns what it has done.
    static func run(_ names: [String], _ change: @escaping @Sendable @concurrent (Int) async throws -> String) async
        -> [RaftClientError]
    {
        await withTaskGroup(of: Outcome.self) { tasks in
            var waiting = names.indices[...]
            var doneCount = 0
            var errors: [RaftClientError] = []
            func beginNext() {
                guard let position = waiting.popFirst() else { return }
                tasks.addTask {
                    do { return Outcome(name: names[position], text: try await change(position)) } catch {
                        let error = error as? RaftClientError ?? RaftClientError(.outcomeUnknown, "\(error)")
                        return Outcome(name: names[position], text: error.message, error: error)
                    }
                }
            }
            for _ in 0..<concurrentCount { beginNext() }
            while let outcome = await tasks.next() {
                doneCount += 1
                Console.error("\(doneCount) of \(names.count): \(outcome.name): \(outcome.text)")
                if let error = outcome.error { errors.append(error) }
                beginNext()
            }
            return errors
        }
    }

    /// Throws unless all groups are changed. It is a refusal only if none is.
    static func check(_ errors: [RaftClientError], of count: Int, done: String, advice: String) throws(Failure) {
        guard !errors.isEmpty else { return }
        throw Failure(
            errors.count { $0.code == .refused } == count ? .refused : .unknown,
            "\(errors.count) of \(count) groups are not \(done), for the reasons above; \(advice)")
    }
}
