/// Makes a change in many groups, a few at a time. One group that fails does not hold up the others.
enum EachGroup {
    private static let concurrentCount = 8

    /// Prints the progress on standard error, and returns the errors.
    ///
    /// - Parameter change: returns what it has done.
    static func run<Item: Sendable>(
        _ items: [Item], name: (Item) -> String,
        _ change: @escaping @Sendable (Item) async throws(RaftClientError) -> String
    ) async -> [RaftClientError] {
        await withTaskGroup(of: (Item, Result<String, RaftClientError>).self) { tasks in
            var waiting = items[...]
            var doneCount = 0
            var errors: [RaftClientError] = []
            func beginNext() {
                guard let item = waiting.popFirst() else { return }
                tasks.addTask {
                    do throws(RaftClientError) {
                        return (item, .success(try await change(item)))
                    } catch { return (item, .failure(error)) }
                }
            }
            for _ in 0..<concurrentCount { beginNext() }
            while let (item, result) = await tasks.next() {
                doneCount += 1
                let place = "\(doneCount) of \(items.count): \(name(item))"
                switch result {
                case .success(let done): Console.error("\(place): \(done)")
                case .failure(let error):
                    Console.error("\(place): \(error.message)")
                    errors.append(error)
                }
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
