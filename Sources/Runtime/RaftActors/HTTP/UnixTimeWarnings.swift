/// Logs the fields of one message or query in which callers send what looks like a Unix time.
///
/// Each field is logged once, and only the first few, so that no caller can fill the log or the memory.
final class UnixTimeWarnings: Sendable {
    private let subject: String
    private let logger: Logger
    private let logged = Locked<Set<String>>([])

    init(about subject: String, logger: Logger) {
        self.subject = subject
        self.logger = logger
    }

    func note(_ dates: NumericDates, from caller: Principal) {
        for field in dates.unixTimeFields.sorted() {
            let warning = NumericDates.warning(about: field)
            let isNew = logged.withLock { $0.count < NumericDates.maximumFieldCount && $0.insert(warning).inserted }
            if isNew { logger.warning("\(subject) from \(caller.uri): \(warning)") }
        }
    }
}
