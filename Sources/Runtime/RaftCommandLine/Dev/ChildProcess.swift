internal import RaftPlatform

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// A child process that can detect the end of this process: its standard input is a pipe that only this process holds
/// open.
package struct ChildProcess {
    package let pid: Int32
    /// The write end of the child's standard input.
    private let lifeline: Int32

    /// The path of this executable.
    package static func ownProgram() throws(Failure) -> String {
        guard let path = raft_program_path(CommandLine.arguments.first ?? "") else {
            throw Failure(.refused, "cannot find the path of this program; start it by its full path")
        }
        defer { free(path) }
        return String(cString: path)
    }

    /// Starts a process in its own group, so that Ctrl-C reaches only this process, which stops its children in order.
    ///
    /// - Parameters:
    ///   - log: the file to which its standard output and standard error are appended.
    ///   - hiding: environment variables that it does not inherit.
    ///   - adding: environment variables to add or replace.
    package static func spawn(
        _ executable: String, _ arguments: [String], log: String, hiding: [String] = [], adding: [String: String] = [:]
    ) throws(Failure) -> ChildProcess {
        let output = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard output >= 0 else { throw .system("start", executable) }
        defer { close(output) }
        var pipes: [Int32] = [0, 0]
        guard raft_pipe(&pipes) == 0 else { throw .system("make a pipe for", executable) }
        let (theirs, ours) = (pipes[0], pipes[1])
        defer { close(theirs) }

        let environment = ProcessInfo.processInfo.environment.filter { !hiding.contains($0.key) }.merging(adding) { $1 }
        let words: [UnsafeMutablePointer<CChar>?] = ([executable] + arguments).map { strdup($0) }
        let variables: [UnsafeMutablePointer<CChar>?] = environment.map { strdup("\($0.key)=\($0.value)") }
        defer { for text in words + variables { free(text) } }
        var pid = pid_t()
        let code = raft_spawn(words + [nil], variables + [nil], [theirs, output, output], &pid)
        guard code == 0 else {
            close(ours)
            throw .system("start", executable, code)
        }
        return ChildProcess(pid: pid, lifeline: ours)
    }

    /// Asks the process to shut down.
    package func terminate() { send(SIGTERM) }

    package func send(_ signal: Int32) { _ = RaftPlatform.kill(pid, signal) }

    /// Kills the process.
    package func kill() { send(SIGKILL) }

    /// Returns how the process ended, or nil while it runs. Must not be called again after it has returned an ending.
    package func reap() -> Ending? {
        var status: Int32 = 0
        guard waitpid(pid, &status, WNOHANG) == pid else { return nil }
        close(lifeline)
        let signal = status & 0x7F
        return signal == 0 ? .exit(status >> 8 & 0xFF) : .signal(signal)
    }

    /// Waits until the process has ended.
    @discardableResult
    package func wait() async -> Ending {
        while true {
            if let ending = reap() { return ending }
            try? await Task.sleep(for: .milliseconds(1))
        }
    }

    /// Runs a program to its end, and throws its first line if it fails.
    ///
    /// - Parameter log: a file for its output, which is removed afterwards.
    package static func run(_ program: String, _ arguments: [String], log: String) async throws(Failure) {
        defer { try? FileManager.default.removeItem(atPath: log) }
        try? FileManager.default.removeItem(atPath: log)
        let ending = try await spawn(program, arguments, log: log).wait()
        guard ending == .exit(0) else {
            let text = FileManager.default.contents(atPath: log).map { String(decoding: $0, as: UTF8.self) } ?? ""
            let reason = text.split(separator: "\n").first ?? "it ended with \(ending)"
            throw Failure(
                .refused, "\(program.split(separator: "/").last ?? "") \(arguments.joined(separator: " ")): \(reason)")
        }
    }

    package enum Ending: Hashable, CustomStringConvertible {
        case exit(Int32)
        case signal(Int32)
        package var description: String {
            switch self {
            case .exit(let code): "exit code \(code)"
            case .signal(let number): "signal \(number)"
            }
        }
    }
}
