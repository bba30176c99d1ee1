package import Logging

#if canImport(FoundationEssentials)
    package import FoundationEssentials
#else
    package import Foundation
#endif

/// Logs to standard error, one line for each event: time, level, message and metadata.
package struct StandardErrorLog: LogHandler {
    package var logLevel = Logger.Level.info
    package var metadata: Logger.Metadata = [:]

    package init() {}

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        let extra = metadata.merging(event.metadata ?? [:]) { $1 }.sorted { $0.key < $1.key }
        let fields = extra.map { " \($0.key)=\($0.value)" }.joined()
        let line = Self.line(at: .now, event.level, "\(event.message)\(fields)")
        // Notices include audit records and the last line of a process.
        let mayDefer = event.level <= .info || event.level == .warning
        LogOutput.standardError.write(Console.printable(line + "\n", color: false), mayDefer: mayDefer)
    }

    /// Formats one line. Control characters are escaped, so that text from outside cannot forge a log line.
    package static func line(at time: Date, _ level: Logger.Level, _ text: String) -> String {
        let stamp = time.formatted(.iso8601.year().month().day().time(includingFractionalSeconds: true))
        return "\(stamp)Z \(level.rawValue) \(ByteText.shown(Array(text.utf8), keepingBackslash: true))"
    }
}
