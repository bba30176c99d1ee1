package import Logging

#if canImport(FoundationEssentials)
    package import FoundationEssentials
#else
    package import Foundation
#endif

/// Logs to standard error, one line for each event: time, level, message and metadata.
package struct StandardErrorLog: LogHandler {
    package var logLevel = LogSettings.current?.level ?? .info
    package var metadata: Logger.Metadata = [:]
    package var metadataProvider: Logger.MetadataProvider?
    private let label: String
    private let format = LogSettings.current?.format ?? .text

    package init(label: String) { self.label = label }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        let bytes =
            Journal.isStandardError
            ? journalEntry(of: event, at: .now, as: format)
            : Console.printable(line(of: event, at: .now, as: format), color: false)
        // Notices include audit records and the last line of a process.
        let mayDefer = event.level <= .info || event.level == .warning
        LogOutput.standardError.write(bytes + [UInt8(ascii: "\n")], mayDefer: mayDefer)
    }

    /// Shortens the values until the line fits, so that JSON stays complete.
    func journalEntry(of event: LogEvent, at time: Date, as format: LogSettings.Format) -> [UInt8] {
        var limit = Journal.maximumLineBytes
        while true {
            let bytes = Console.printable(line(of: event, at: time, as: format, maximumValueBytes: limit), color: false)
            if bytes.count <= Journal.maximumLineBytes || limit == 0 { return Journal.entry(bytes, at: event.level) }
            limit /= 2
        }
    }

    func line(of event: LogEvent, at time: Date, as format: LogSettings.Format, maximumValueBytes: Int = .max) -> String
    {
        func shortened(_ text: String) -> String {
            guard text.utf8.count > maximumValueBytes else { return text }
            return String(decoding: Journal.shortened(Array(text.utf8), to: maximumValueBytes), as: UTF8.self)
        }
        var all = metadata
        all.merge(metadataProvider?.get() ?? [:]) { $1 }
        all.merge(event.metadata ?? [:]) { $1 }
        if let error = event.error {
            // These are the keys of swift-log's own handler.
            all["error.message"] = "\(error)"
            all["error.type"] = .string(String(reflecting: type(of: error)))
        }
        let message = shortened(event.message.description)
        let extra = all.mapValues { shortened($0.description) }.sorted { $0.key < $1.key }
        guard format == .json else {
            return Self.line(
                at: time, event.level, message + extra.map { " \($0.key)=\($0.value)" }.joined())
        }
        let fields: [JSON.Field] = [
            JSON.Field("time", .string(Self.stamp(time))), JSON.Field("level", .string(event.level.rawValue)),
            JSON.Field("label", .string(label)), JSON.Field("message", .string(message)),
            JSON.Field("metadata", .object(extra.map { JSON.Field($0.key, .string($0.value)) })),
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
