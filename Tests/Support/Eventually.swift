public struct Unexpected: Error, CustomStringConvertible {
    public let description: String
    public init(_ description: String) { self.description = description }
}

/// Repeats a check until it succeeds. The time limit only ends a test that would otherwise run forever; no test depends
/// on its length.
public func eventually(
    _ what: String, limit: Duration = .seconds(60), _ isTrue: () async throws -> Bool
) async throws {
    let deadline = ContinuousClock.now + limit
    while try await !isTrue() {
        guard ContinuousClock.now < deadline else { throw Unexpected("not within \(limit): \(what)") }
        try await Task.sleep(for: .milliseconds(30))
    }
}
