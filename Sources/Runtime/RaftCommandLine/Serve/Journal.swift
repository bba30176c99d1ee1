internal import Logging
internal import RaftPlatform

/// How systemd's journal reads the lines of standard error.
enum Journal {
    /// Whether standard error goes to the journal.
    static let isStandardError = isStream(2, named: Console.environment("JOURNAL_STREAM"))

    /// The journal breaks a line after 48 KiB, and reads the rest as a line of its own, with a priority of its own.
    static let maximumLineBytes = 32 << 10

    /// A child inherits the variable even if its output goes elsewhere, so the device and the inode must match.
    static func isStream(_ file: Int32, named name: String?) -> Bool {
        var status = stat()
        return fstat(file, &status) == 0 && name == "\(status.st_dev):\(status.st_ino)"
    }

    /// Returns a line with its priority in front (sd-daemon), short enough to stay one line.
    static func entry(_ line: [UInt8], at level: Logger.Level) -> [UInt8] {
        Array("<\(priority(of: level))>".utf8) + shortened(line, to: maximumLineBytes)
    }

    /// Cuts UTF-8 between two characters, and marks the cut.
    static func shortened(_ text: [UInt8], to count: Int) -> [UInt8] {
        guard text.count > count else { return text }
        let end = text[...count].lastIndex { !UTF8.isContinuation($0) } ?? 0
        return Array(text[..<end]) + Array("…".utf8)
    }

    private static func priority(of level: Logger.Level) -> Int {
        switch level {
        case .critical: 2
        case .error: 3
        case .warning: 4
        case .notice: 5
        case .info: 6
        case .debug, .trace: 7
        }
    }
}
