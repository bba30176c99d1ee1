package import Logging

#if canImport(FoundationEssentials)
    package import FoundationEssentials
#else
    package import Foundation
#endif

/// Logs to standard error, one line for each event: time, level, message and metadata.
package struct StandardErrorLog: LogHandler {
    package var logLevel = LogSettings.current.level ?? .info
    package var metadata: Logger.Metadata = [:]
    private let label: String
    private let format = LogSettings.current.format

    package init(label: String) { self.label = label }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        let line = line(of: event, at: .now, as: format)
        // Notices include audit records and the last line of a process.
        let mayDefer = event.level <= .info || event.level == .warning
        LogOutput.standardError.write(Console.printable(line + "\n", color: false), mayDefer: mayDefer)
    }

    func line(of event: LogEvent, at time: Date, as format: LogSettings.Format) -> String {
        var all = metadata.merging(event.metadata ?? [:]) { $1 }
        if let error = event.error {
            // These are the keys of swift-log's own handler.
            all["error.message"] = "\(error)"
            all["error.type"] = .string(String(reflecting: type(of: error)))
        }
        let extra = all.sorted { $0.key < $1.key }
        guard format == .json else {
            return Self.line(
                at: time, event.level, "\(event.message)" + extra.map { " \($0.key)=\($0.value)" }.joined())
        }
        let fields: [JSON.Field] = [
            JSON.Field("time", .string(Self.stamp(time))), JSON.Field("level", .string(event.level.rawValue)),
            JSON.Field("label", .string(label)), JSON.Field("message", .string(event.message.description)),
            JSON.Field("metadata", .object(extra.map { JSON.Field($0.key, .string($0.value.description)) })),
        ]
        return JSON.object(fields).text
    }

    /// Formats one line. Control characters are escaped, so that text from outside cannot forge a log line.
    package static func line(at time: Date, _ level: Logger.Level, _ text: String) -> String {
        "\(stamp(time)) \(level.rawValue) \(ByteText.shown(Array(text.utf8), keepingBackslash: true))"
    }

    private static func stamp(_ time: Date) -> String {
        time.formatted(.iso8601.year().month().day().time(includingFractionalSeconds: true)) + "Z"
    }
}
