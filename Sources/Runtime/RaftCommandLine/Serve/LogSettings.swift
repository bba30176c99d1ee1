package import Logging
internal import Raft
internal import RaftStorage

/// What a `serve` command logs, and in which form.
package struct LogSettings: Sendable {
    package enum Format: String, CaseIterable, Sendable { case text, json }

    /// Nil for that of the backend.
    package var level: Logger.Level?
    package var format = Format.text

    private static let chosen = Locked<LogSettings?>(nil)

    /// Those of this process; nil unless it serves. They are global, because a program's `bootstrapLogging()` has no
    /// parameters.
    static var current: LogSettings? { chosen.withLock { $0 } }

    /// Begins the log of a `serve` command, and returns its logger.
    ///
    /// Call it before any code of the program runs: a logger keeps the handler with which it was made.
    ///
    /// - Parameter bootstrap: calls `LoggingSystem.bootstrap`.
    package static func start(_ values: SettingValues, bootstrap: () -> Void) -> Logger {
        var plan = ServePlan(.server)
        for setting in SettingTable.Monitoring.settings where setting.flag.hasPrefix("--log-") {
            // The complete plan refuses a wrong value, and that error needs a log.
            guard let given = try? values.given(setting) else { continue }
            try? setting.value.set(&plan, given)
        }
        let settings = plan.log
        chosen.withLock { $0 = settings }
        bootstrap()
        var logger = Logger(label: "raft")
        if let level = settings.level { logger.logLevel = level }
        return logger
    }
}
