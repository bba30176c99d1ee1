/// Limits the log lines that other nodes can cause, so that a peer cannot fill the log. It allows a fixed number per
/// second, and then reports how many were omitted.
struct DiagnosticLimiter: Sendable {
    private static let maximumCount = 10
    private var second: Int64 = .min
    private var count = 0
    private var leftOut = 0

    /// The lines to write for this one, including a report of omitted lines if one is due.
    mutating func admit(_ note: Diagnostic, now: Instant) -> [Diagnostic] {
        var notes: [Diagnostic] = []
        if now.components.seconds != second {
            if leftOut > 0 {
                notes.append(
                    Diagnostic(weight: note.weight, text: "\(leftOut) more lines like the last ones were omitted"))
            }
            second = now.components.seconds
            count = 0
            leftOut = 0
        }
        count += 1
        if count <= Self.maximumCount { notes.append(note) } else { leftOut += 1 }
        return notes
    }
}
