/// Asks the leader of a group for the next actors of an export.
package struct ExportRequest: Codable, Sendable {
    package let kind: String
    /// A random number that all requests of one export share.
    package let export: UInt64
    /// The ``ExportPage/next`` of the page before; nil for the first. Any leader can continue from it.
    package var after: String?

    package init(kind: String, export: UInt64) {
        self.kind = kind
        self.export = export
    }
}

/// Consecutive actors of one group.
package struct ExportPage: Codable, Sendable {
    /// A page ends with the line that reaches this size. It fits into an answer even if that has the largest state.
    static let usualBytes = 256 << 10

    /// JSON Lines.
    package var lines = ""
    /// The lines that have a problem in place of a state.
    package var problemCount = 0
    /// The id after which the next page begins; nil if this is the last.
    package var next: String?
}
