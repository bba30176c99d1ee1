public import Logging
package import Raft

/// Keeps log messages at level warning and above.
public struct WarningLog: LogHandler {
    let lines: Locked<[String]>
    public var logLevel = Logger.Level.warning
    public var metadata: Logger.Metadata = [:]

    package init(lines: Locked<[String]>) { self.lines = lines }

    public subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    public func log(event: LogEvent) { lines.withLock { $0.append("\(event.message)") } }
}
