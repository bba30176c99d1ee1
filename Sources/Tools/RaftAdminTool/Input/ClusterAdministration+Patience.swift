// Calls to single nodes make one attempt. These functions make commands that consist of them honour `--timeout`.

extension ClusterAdministration {
    /// The timeout for one round of questions. A silent node must leave time for the next step.
    var roundTimeout: Duration? { budget.map { $0.remaining * 3 / 4 } }

    func hasTime(_ time: Duration) -> Bool { budget.map { $0.remaining > time } ?? true }

    /// Repeats `body` while it finds the cluster unavailable.
    ///
    /// - Parameter time: how long; nil for the rest of the budget. Without either there is one attempt.
    package func retrying<Value>(for time: Duration? = nil, _ body: () async throws -> Value) async throws -> Value {
        let end = clock.now + (time ?? budget?.remaining ?? .zero)
        while true {
            do { return try await body() } catch {
                guard (error as? RaftClientError)?.code == .unavailable, await pause(before: end) else { throw error }
            }
        }
    }

    /// Asks the endpoints concurrently, and again while none is available. The answers are in their order.
    package func askEach<Value: Sendable>(
        _ endpoints: [String], retries: Bool = true, _ ask: @escaping @Sendable (String) async throws -> Value
    ) async -> [(endpoint: String, result: Result<Value, RaftClientError>)] {
        let end = clock.now + (budget?.remaining ?? .zero)
        while true {
            let results = await withTaskGroup(of: NumberedAnswer<Value>.self) { group in
                for (position, endpoint) in endpoints.enumerated() {
                    group.addTask {
                        do {
                            return NumberedAnswer(position: position, result: .success(try await ask(endpoint)))
                        } catch {
                            return NumberedAnswer(
                                position: position,
                                result: .failure(error as? RaftClientError ?? .init(.cancelled, "\(error)")))
                        }
                    }
                }
                var results: [NumberedAnswer<Value>] = []
                for await result in group { results.append(result) }
                return results.sorted { $0.position < $1.position }
            }
            if retries, results.allSatisfy({ $0.result.failure?.code == .unavailable }), await pause(before: end) {
                continue
            }
            return results.map { (endpoints[$0.position], $0.result) }
        }
    }

    /// Returns false if another attempt would have so little time that its error would hide the real one.
    private func pause(before end: Duration) async -> Bool {
        guard end - clock.now > .milliseconds(400) else { return false }
        return (try? await clock.pause(.milliseconds(200))) != nil
    }
}

/// Not a tuple, which Swift 6.3 can miscompile as the result of a child task: see docs/internals/swift-interfaces.md.
private struct NumberedAnswer<Value: Sendable> {
    let position: Int
    let result: Result<Value, RaftClientError>
}
