package import Logging
internal import Raft

/// What a `serve` command logs, and in which form.
package struct LogSettings: Sendable {
    package enum Format: String, CaseIterable, Sendable { case text, json }

    /// Nil for that of the backend.
    package var level: Logger.Level?
    package var format = Format.text

    private static let chosen = Locked(LogSettings())

    /// Those of this process. They are global, because a program's `bootstrapLogging()` has no parameters.
    static var current: LogSettings { chosen.withLock { $0 } }

    /// Makes these the settings of the process, and returns its logger.
    ///
    /// - Parameter bootstrap: calls `LoggingSystem.bootstrap`.
    package func start(_ bootstrap: () -> Void) -> Logger {
        Self.chosen.withLock { $0 = self }
        bootstrap()
        var logger = Logger(label: "raft")
        if let level { logger.logLevel = level }
        return logger
    }
}
