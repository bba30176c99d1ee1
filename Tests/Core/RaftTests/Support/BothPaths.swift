import Testing

/// Runs each test twice: with the fast path for tasks, and with the ordinary one.
struct BothPaths: SuiteTrait, TestTrait, TestScoping {
    #if os(Linux)
        private static let paths = [true, false]
    #else
        private static let paths = [false]  // See TestedCompilers.swift.
    #endif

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
