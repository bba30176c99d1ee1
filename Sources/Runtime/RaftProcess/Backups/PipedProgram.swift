package import Raft
internal import RaftPlatform

/// Another program, run without a shell, with pipes for its input and output.
package struct PipedProgram {
    /// The program, which is looked up in `PATH`, and its arguments.
    private let command: [String]
    /// The program is killed if it neither reads, writes nor ends for this long.
    private let patience: Duration

    package init(_ command: [String], patience: Duration = .seconds(600)) {
        self.command = command
        self.patience = patience
    }

    /// Messages leave out the arguments, which may hold a secret.
    private var name: String { command.first ?? "" }

    /// Runs the program to its end, and blocks meanwhile. An error of a closure kills it and its children.
    ///
    /// - Parameters:
    ///   - input: returns the next bytes of its standard input; nil at the end.
    ///   - output: takes the next bytes of its standard output.
    ///   - tick: called at least ten times a second.
    /// - Throws: `.storage` unless the program reads all input and exits with 0.
    package func run(
        input: () throws -> [UInt8]? = { nil }, output: ([UInt8]) throws -> Void = { _ in },
        tick: () throws -> Void = {}
    ) throws(RaftError) {
        do { try exchange(input, output, tick) } catch { throw RaftError(error, or: .storage) }
    }

    private func exchange(
        _ input: () throws -> [UInt8]?, _ output: ([UInt8]) throws -> Void, _ tick: () throws -> Void
    ) throws {
        // Our copy of the input's read end stays open: a write never raises SIGPIPE, and unread input can be seen.
        let (feed, results, errors) = (try Pipe(), try Pipe(), try Pipe())
        let process = try start([feed.readEnd, results.writeEnd, errors.writeEnd])
        var status: Int32?
        defer {
            if status == nil {
                kill(-process, SIGKILL)
                while waitpid(process, nil, 0) < 0, errno == EINTR {}
            }
        }
        results.closeWriteEnd()
        errors.closeWriteEnd()
        _ = fcntl(feed.writeEnd, F_SETFL, O_NONBLOCK)
        var (pending, complaint) = (ArraySlice<UInt8>(), [UInt8]())
        var activity = ContinuousClock.now
        while true {
            try tick()
            while pending.isEmpty, feed.writeEnd >= 0 {
                if let bytes = try input() { pending = bytes[...] } else { feed.closeWriteEnd() }
            }
            if status == nil { try reap(process, &status) }
            let (writtenCount, bytes, said) = (feed.write(pending), results.read(), errors.read())
            pending = pending.dropFirst(writtenCount)
            complaint = (complaint + said).suffix(1000)
            if !bytes.isEmpty { try output(bytes) }
            if writtenCount > 0 || !bytes.isEmpty {
                activity = .now
            } else if let status, said.isEmpty {
                return try judge(status, hasReadAll: feed.writeEnd < 0 && feed.read().isEmpty, complaint)
            } else if .now - activity > patience {
                throw failure("made no progress for \(patience.components.seconds) s, and was killed", complaint)
            } else if status == nil {
                var waits = [(feed.writeEnd, POLLOUT), (results.readEnd, POLLIN), (errors.readEnd, POLLIN)].map {
                    pollfd(fd: $0.0, events: Int16($0.1), revents: 0)
                }
                // A program that has closed its output is about to end.
                poll(&waits, 3, results.readEnd < 0 ? 5 : 100)
            }
        }
    }

    private func start(_ streams: [Int32]) throws(RaftError) -> pid_t {
        let arguments: [UnsafeMutablePointer<CChar>?] = command.map { strdup($0) } + [nil]
        defer { for argument in arguments { free(argument) } }
        var process = pid_t()
        let code = command.isEmpty ? ENOENT : raft_spawn(arguments, nil, streams, &process)
        guard code == 0 else {
            let advice = code == ENOENT ? "; install it, or add its folder to PATH" : ""
            throw RaftError(.storage, "cannot start \(name): \(String(cString: strerror(code)))\(advice)")
        }
        return process
    }

    /// Sets `status` if the process has ended.
    private func reap(_ process: pid_t, _ status: inout Int32?) throws(RaftError) {
        var found: Int32 = 0
        let result = waitpid(process, &found, WNOHANG)
        if result != 0 { status = found }
        if result < 0 { throw failure("ended with an unknown exit code; this program must not ignore SIGCHLD", []) }
    }

    private func judge(_ status: Int32, hasReadAll: Bool, _ complaint: [UInt8]) throws(RaftError) {
        guard status & 0x7F == 0 else { throw failure("ended with signal \(status & 0x7F)", complaint) }
        guard status == 0 else { throw failure("ended with exit code \(status >> 8 & 0xFF)", complaint) }
        guard hasReadAll else { throw failure("ended before it had read all of its standard input", complaint) }
    }

    private func failure(_ event: String, _ complaint: [UInt8]) -> RaftError {
        let lines = complaint.split { $0 < 32 }.suffix(3).map { String(decoding: $0, as: UTF8.self) }
        return RaftError(.storage, "\(name) \(event)" + (lines.isEmpty ? "" : ": " + lines.joined(separator: "; ")))
    }
}

/// A pipe whose closed ends are -1.
private final class Pipe {
    private(set) var readEnd, writeEnd: Int32

    init() throws(RaftError) {
        var ends: [Int32] = [-1, -1]
        guard raft_pipe(&ends) == 0 else {
            throw RaftError(.storage, "cannot make a pipe: \(String(cString: strerror(errno)))")
        }
        (readEnd, writeEnd) = (ends[0], ends[1])
    }

    deinit { for end in [readEnd, writeEnd] where end >= 0 { close(end) } }

    func closeWriteEnd() {
        close(writeEnd)
        writeEnd = -1
    }

    /// Returns how many of the bytes the pipe has taken.
    func write(_ bytes: ArraySlice<UInt8>) -> Int {
        bytes.isEmpty ? 0 : max(bytes.withUnsafeBytes { RaftPlatform.write(writeEnd, $0.baseAddress, $0.count) }, 0)
    }

    /// Returns the bytes that have arrived, without waiting.
    func read() -> [UInt8] {
        var wait = pollfd(fd: readEnd, events: Int16(POLLIN), revents: 0)
        guard poll(&wait, 1, 0) > 0 else { return [] }
        var bytes = [UInt8](repeating: 0, count: 1 << 16)
        let count = RaftPlatform.read(readEnd, &bytes, bytes.count)
        if count == 0 {
            close(readEnd)
            readEnd = -1
        }
        bytes.removeLast(bytes.count - max(count, 0))
        return bytes
    }
}
