@testable import Raft

/// Where a calling task runs. Only a task on the default pool is parked.
enum CallerPlace: CaseIterable {
    case pool, otherExecutor

    private static let executor = LoopTaskExecutor(ThreadLoop(name: "callers"))

    func start<Value: Sendable>(
        priority: TaskPriority = .medium, _ body: @escaping @Sendable () async throws -> Value
    ) -> Task<Value, any Error> {
        Task.detached(executorPreference: self == .pool ? nil : Self.executor, priority: priority, operation: body)
    }
}
