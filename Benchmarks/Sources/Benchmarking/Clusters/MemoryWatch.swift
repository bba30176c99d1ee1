internal import Synchronization

/// Records the largest memory of any node.
package final class MemoryWatch: Sendable {
    private let kind: @Sendable (Program.Usage) -> Int
    private let interval: Duration
    private let most = Mutex(0)

    package init(_ kind: @escaping @Sendable (Program.Usage) -> Int, every interval: Duration = .milliseconds(250)) {
        self.kind = kind
        self.interval = interval
    }

    /// Runs until the task is cancelled.
    package func run(_ cluster: ServerCluster) async {
        while !Task.isCancelled {
            let now = cluster.running.compactMap { try? kind(Program.usage(of: $0.pid)) }.max() ?? 0
            most.withLock { $0 = max($0, now) }
            try? await Task.sleep(for: interval)
        }
    }

    /// Returns the largest number of bytes since the last call.
    package func take() -> Int {
        most.withLock { most in
            defer { most = 0 }
            return most
        }
    }
}
