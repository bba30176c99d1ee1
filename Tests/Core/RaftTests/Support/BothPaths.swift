import Testing

/// Runs each test twice: with the fast path for tasks, and with the ordinary one.
struct BothPaths: SuiteTrait, TestTrait, TestScoping {
    private static let paths = [true, false]

    /// What the nodes of the current test use.
    @TaskLocal static var usesFastPath = paths[0]

    var isRecursive: Bool { true }

    func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @concurrent @Sendable () async throws -> Void
    ) async throws {
        for usesFastPath in Self.paths {
            try await Self.$usesFastPath.withValue(usesFastPath) { try await function() }
        }
    }
}

extension Trait where Self == BothPaths {
    static var onBothPaths: Self { BothPaths() }
}
