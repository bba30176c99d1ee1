internal import Dispatch
internal import Logging
internal import Raft
internal import RaftPlatform

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// Unbuffered standard input, output and error. Colour is used only on a terminal.
package enum Console {
    /// Writes a result to standard output, unbuffered.
    ///
    /// - Parameters:
    ///   - text: the text to write.
    ///   - code: the exit code for a failed write. A command that has changed something must pass
    ///     ``Failure/Code/unwritten``, since ``Failure/Code/refused`` means that nothing changed.
    ///   - file: the file descriptor; other than standard output only in tests.
    /// - Throws: when not everything could be written. A closed pipe is not an error.
    package static func out(_ text: String, orExitWith code: Failure.Code = .refused, file: Int32 = 1) throws(Failure) {
        try out(printable(text, color: usesColor), orExitWith: code, file: file)
    }

    package static func out(_ bytes: [UInt8], orExitWith code: Failure.Code = .refused, file: Int32 = 1) throws(Failure)
    {
        _ = try outPart(bytes, orExitWith: code, file: file)
    }

    /// Writes one part of a longer result.
    ///
    /// - Returns: false if the reader has closed the pipe. The command should then end as if the result were complete.
    /// - Throws: the same errors as ``out(_:orLeaveWith:file:)``.
    package static func outPart(
        _ bytes: [UInt8], orExitWith code: Failure.Code = .refused, file: Int32 = 1
    ) throws(Failure) -> Bool {
        guard let problem = write(file, bytes) else { return true }
        guard problem == EPIPE else {
            throw Failure(code, "cannot write standard output: \(Failure.reason(problem))")
        }
        return false
    }

    package static func outPart(_ text: String, orExitWith code: Failure.Code = .refused) throws(Failure) -> Bool {
        try outPart(printable(text, color: usesColor), orExitWith: code)
    }

    /// The bytes of a text without control characters other than line ends and tabs. Any text may have come from a cluster,
    /// a file or a certificate, so all of it passes through here.
    ///
    /// - Parameter color: whether the sequences for the styles of tables stay.
    package static func printable(_ text: String, color: Bool) -> [UInt8] {
        let escaped = MemberText.escaped(text, keeping: "\n\t")
        guard color, text.utf8.contains(0x1B) else { return Array(escaped.utf8) }
        let parts = text.unicodeScalars.split(separator: "\u{1B}", omittingEmptySubsequences: false).map(String.init)
        return parts.enumerated().flatMap { number, part in
            let isStyle = ["[0m", "[1m", "[2m", "[31m", "[32m"].contains { part.utf8.starts(with: $0.utf8) }
            return ((number == 0 ? "" : isStyle ? "\u{1B}" : "\\x1b") + MemberText.escaped(part, keeping: "\n\t")).utf8
        }
    }

    /// Replaces the current line of a terminal's standard error.
    package static func replaceLine(with text: String) {
        _ = write(2, Array("\r\u{1B}[K".utf8) + printable(text, color: false))
    }

    /// Exits with success as soon as the reader of standard output closes the pipe, even while there is nothing to
    /// write.
    ///
    /// For commands that only read and may wait for a long time. `tail -f` does the same.
    package static func leaveWithReader() {
        DispatchQueue(label: "standard output").async {
            // With no events requested, poll reports only errors and hang-ups.
            var output = pollfd(fd: 1, events: 0, revents: 0)
            while poll(&output, 1, -1) < 0, errno == EINTR {}
            if output.revents & Int16(POLLERR | POLLHUP) != 0 { leave(0) }
        }
    }

    /// Exits immediately. Every exit of the program goes through here.
    ///
    /// `exit` would run the exit handlers of libraries (OpenSSL, C++), which destroy objects that threads of SwiftNIO,
    /// Dispatch and name lookups still use. Those of the program may wait for its locks, and so may a flush.
    package static func leave(_ code: Int32) -> Never { raft_exit(code) }

    /// Opens a file that fails on use in place of each closed standard stream.
    ///
    /// Otherwise the next file or socket to be opened would get the stream's descriptor, and be read or written by
    /// mistake.
    package static func holdStandardStreams() {
        // A client expects EPIPE when its reader has gone. Only on Linux does NIO ignore this signal for it.
        raft_catch_signal(SIGPIPE)
        for stream in [Int32(0), 1, 2] where fcntl(stream, F_GETFD) < 0 {
            // `open` returns the lowest free descriptor, which is this one. Opened in the wrong direction, it fails on
            // use like a closed stream.
            _ = open("/dev/null", stream == 0 ? O_WRONLY : O_RDONLY)
        }
    }

    /// Prints a message to standard error. An empty message prints nothing.
    package static func error(_ message: String, prefix: String = "raft: ", ending: String = "\n") {
        guard !message.isEmpty else { return }
        guard let log = LogSettings.current else {
            // A failed write to standard error cannot be reported anywhere.
            _ = write(2, printable("\(prefix)\(message)\(ending)", color: false))
            return
        }
        // The reason for which a server ends is the line that a collector of its log needs most.
        guard log.format == .text else { return Logger(label: "raft").critical("\(message)") }
        LogOutput.standardError.flush()
        _ = write(2, lastLogLine(prefix + message, inJournal: Journal.isStandardError))
    }

    /// The error that ends `serve` as one line, because it may quote a client.
    static func lastLogLine(_ message: String, inJournal: Bool) -> [UInt8] {
        let joined = message.split(whereSeparator: \.isNewline).joined(separator: "; ")
        let line = Array(ByteText.shown(Array(joined.utf8), keepingBackslash: true).utf8)
        return (inJournal ? Journal.entry(line, at: .critical) : line) + [UInt8(ascii: "\n")]
    }

    /// Reads all of standard input, up to a limit far above the size of any value.
    package static func readAll(from file: Int32 = 0, maximumBytes: Int = 64 << 20) throws(Failure) -> [UInt8] {
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = read(file, &chunk, chunk.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw .system("read", "standard input") }
            if count == 0 { return bytes }
            bytes.append(contentsOf: chunk[..<count])
            guard bytes.count <= maximumBytes else {
                throw Failure(.refused, "standard input holds more than \(maximumBytes) bytes, too many for a value")
            }
        }
    }

    package static var isOutputTerminal: Bool { isatty(1) != 0 }

    /// Whether to colour the output: on a terminal, unless NO_COLOR is set (https://no-color.org).
    package static var usesColor: Bool {
        isOutputTerminal && (environment("NO_COLOR") ?? "").isEmpty && environment("TERM") != "dumb"
    }

    package static var variableNames: [String] { Array(ProcessInfo.processInfo.environment.keys) }

    package static func environment(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }

    /// Reads the value of a variable that is a switch.
    package static func isOn(_ text: String, variable: String) throws(Failure) -> Bool {
        switch text {
        case "1", "true", "yes": true
        case "0", "false", "no": false
        default: throw Failure(.usage, "\(variable)=\(text): write 1 or 0")
        }
    }

    /// The value of an environment variable without surrounding white space and quotes; nil if nothing is left.
    ///
    /// Environment files are written by hand, on Windows, or for a shell, so values may come with spaces, `\r` or
    /// quotes. Only quotes around the whole value go: a command may begin and end with two different quoted words.
    package static func setting(_ value: String?) -> String? {
        guard var text = value?[...].trimmed else { return nil }
        if text.count > 1, let quote = text.first, quote == text.last, quote == "\"" || quote == "'" {
            let inner = text.dropFirst().dropLast()
            if !inner.replacing("\\\(quote)", with: "").contains(quote) { text = inner }
        }
        return text.isEmpty ? nil : String(text)
    }

    /// Writes all bytes. Returns nil on success, else the `errno` of the failed write.
    package static func write(_ file: Int32, _ bytes: [UInt8]) -> Int32? {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { writeBytes(file, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return count < 0 ? errno : EIO }
            rest = rest.dropFirst(count)
        }
        return nil
    }
}

// The system call, under a name that the method above does not shadow.
private func writeBytes(_ file: Int32, _ bytes: UnsafeRawPointer?, _ count: Int) -> Int { write(file, bytes, count) }
