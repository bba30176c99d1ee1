internal import Foundation
internal import Glibc

/// Runs other programs, and measures the resources that processes use.
package enum Program {
    package struct Run: Sendable {
        package var output: String
        /// The processor time in seconds, in user mode and in the kernel.
        package var processorTime: Double
    }

    /// Runs a program and waits until it ends.
    ///
    /// Run only one at a time: the processor time is that of all child processes that end during the call.
    ///
    /// - Throws: ``BenchmarkError`` with the end of the output and of the messages, if the exit code is not 0.
    package static func run(
        _ path: String, _ arguments: [String], environment: [String: String] = [:]
    ) throws -> Run {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: path)
        process.arguments = arguments
        process.environment = ProcessInfo.processInfo.environment.merging(environment) { $1 }
        let output = Pipe()
        process.standardOutput = output
        // A file, because a second pipe could fill while nobody reads it.
        guard let messages = tmpfile() else { throw BenchmarkError("cannot create a temporary file") }
        defer { fclose(messages) }
        let messagesHandle = FileHandle(fileDescriptor: fileno(messages), closeOnDealloc: false)
        process.standardError = messagesHandle
        process.standardInput = FileHandle.nullDevice
        let before = ofChildren()
        try process.run()
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        guard process.terminationStatus == 0 else {
            try messagesHandle.seek(toOffset: 0)
            let end = String(decoding: try messagesHandle.readToEnd() ?? Data(), as: UTF8.self).suffix(500)
            throw BenchmarkError(
                "\(path) \(arguments.joined(separator: " ")) exited with code \(process.terminationStatus): \(text.suffix(300))\(end)"
            )
        }
        return Run(output: text, processorTime: ofChildren() - before)
    }

    /// The resources that one or more processes have used.
    package struct Usage: Hashable, Sendable {
        /// The processor time so far, in seconds.
        package var processorTime: Double
        /// The current resident memory, and its maximum so far.
        package var residentBytes: Int
        package var peakBytes: Int
        /// The current anonymous memory. It excludes mapped files, which the system drops when it needs memory.
        package var anonymousBytes: Int
    }

    /// Returns the resources that a running process has used.
    package static func usage(of pid: Int32) throws -> Usage {
        let stat = try String(contentsOfFile: "/proc/\(pid)/stat", encoding: .utf8)
        let status = try String(contentsOfFile: "/proc/\(pid)/status", encoding: .utf8)
        guard let usage = parse(stat: stat, status: status, ticksPerSecond: Double(sysconf(Int32(_SC_CLK_TCK)))) else {
            throw BenchmarkError("the files in /proc/\(pid) have an unknown format")
        }
        return usage
    }

    /// Returns the total processor time of several running processes, and the memory of the largest.
    static func usage(ofAll pids: [Int32]) throws -> Usage {
        let usages = try pids.map { try usage(of: $0) }
        return Usage(
            processorTime: usages.map(\.processorTime).reduce(0, +),
            residentBytes: usages.map(\.residentBytes).max() ?? 0, peakBytes: usages.map(\.peakBytes).max() ?? 0,
            anonymousBytes: usages.map(\.anonymousBytes).max() ?? 0)
    }

    static func parse(stat: String, status: String, ticksPerSecond: Double) -> Usage? {
        // The second field, the program's name in parentheses, may contain spaces and parentheses.
        guard let end = stat.lastIndex(of: ")") else { return nil }
        let fields = stat[stat.index(after: end)...].split(separator: " ")
        func bytes(_ name: String) -> Int? {
            let line = status.split(separator: "\n").first { $0.hasPrefix(name + ":") }
            let number = line?.split(whereSeparator: { " \t".contains($0) }).dropFirst().first
            return number.flatMap { Int($0) }.map { $0 << 10 }
        }
        guard fields.count > 12, let user = Double(fields[11]), let system = Double(fields[12]),
            let resident = bytes("VmRSS"), let peak = bytes("VmHWM"), let anonymous = bytes("RssAnon")
        else { return nil }
        return Usage(
            processorTime: (user + system) / ticksPerSecond, residentBytes: resident, peakBytes: peak,
            anonymousBytes: anonymous)
    }

    private static func ofChildren() -> Double { processorTime(__rusage_who_t(RUSAGE_CHILDREN.rawValue)) }

    /// The processor time of this process so far, in seconds.
    package static func processorTime() -> Double { processorTime(__rusage_who_t(RUSAGE_SELF.rawValue)) }

    private static func processorTime(_ who: __rusage_who_t) -> Double {
        var usage = rusage()
        getrusage(who, &usage)
        func seconds(_ time: timeval) -> Double { Double(time.tv_sec) + Double(time.tv_usec) / 1e6 }
        return seconds(usage.ru_utime) + seconds(usage.ru_stime)
    }
}
