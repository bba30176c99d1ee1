package import Foundation

/// Runs the `raft` program that was built beside these tests.
package enum RaftProgram {
    package static var path: String { path(of: "raft") }

    /// The path of any program that was built beside these tests, or in the folder `RAFT_PROGRAMS`.
    package static func path(of program: String) -> String {
        let folder =
            ProcessInfo.processInfo.environment["RAFT_PROGRAMS"]
            ?? TestProgram.folder
        return program.hasPrefix("/") ? program : "\(folder)/\(program)"
    }

    package struct Ending {
        package let code: Int32
        package let output: Data
        package let errors: String
        package var text: String { String(decoding: output, as: UTF8.self) }
    }

    /// Runs `raft` until it ends, for at most three minutes. Its input and output are files, so that no pipe can fill
    /// up.
    package static func run(
        _ arguments: [String], program: String = "raft", input: Data = Data(), environment: [String: String] = [:],
        in directory: String
    ) async throws -> Ending {
        let process = try start(
            arguments, program: program, input: input, environment: environment, in: directory, log: nil)
        let limit = Task {
            try await Task.sleep(for: .seconds(180))
            process.signal(SIGKILL)
        }
        defer { limit.cancel() }
        return try await process.ending()
    }

    /// Runs a shell script until it ends. `$RAFT` is the program.
    package static func shell(_ script: String, environment: [String: String] = [:], in directory: String) async throws
        -> Ending
    {
        try await run(
            ["-c", script], program: "/bin/sh", environment: environment.merging(["RAFT": path]) { $1 }, in: directory)
    }

    /// Starts `raft` and returns at once.
    ///
    /// - Parameter openFiles: the program's limit on open files, or nil for the limit of these tests.
    package static func start(
        _ arguments: [String], program: String = "raft", input: Data? = nil, environment: [String: String] = [:],
        in directory: String, log: String? = nil, openFiles: Int? = nil
    ) throws -> RunningProgram {
        let files = (0..<3).map { _ in "\(directory)/io-\(UUID().uuidString)" }
        let process = Process()
        process.executableURL = URL(fileURLWithPath: path(of: program))
        process.arguments = arguments
        if let openFiles {
            process.executableURL = URL(fileURLWithPath: "/bin/sh")
            process.arguments =
                ["-c", "ulimit -n \(openFiles) && exec \"$0\" \"$@\"", path(of: program)] + arguments
        }
        process.currentDirectoryURL = URL(fileURLWithPath: directory)
        var variables = ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("RAFT_") }
        variables.merge(environment) { $1 }
        process.environment = variables
        var handles: [FileHandle] = []
        if let input {
            try input.write(to: URL(fileURLWithPath: files[0]))
            handles.append(try FileHandle(forReadingFrom: URL(fileURLWithPath: files[0])))
            process.standardInput = handles[0]
        } else {
            process.standardInput = FileHandle.nullDevice
        }
        for file in files[1...] { _ = FileManager.default.createFile(atPath: file, contents: nil) }
        let (output, errors) = (
            try FileHandle(forWritingTo: URL(fileURLWithPath: files[1])),
            try FileHandle(forWritingTo: URL(fileURLWithPath: files[2]))
        )
        process.standardOutput = output
        process.standardError = errors
        // The program has its own copies. On Linux a Process and its files are never released, and with about 1,365 of
        // them open Foundation reads beyond their list and crashes when it starts the next program.
        defer { for handle in handles + [output, errors] { try? handle.close() } }
        return try RunningProgram(process, output: files[1], errors: files[2])
    }
}

/// A running `raft` process. It is ended together with this object.
package final class RunningProgram: @unchecked Sendable {
    // @unchecked: `process` is only signalled and asked for its end, and Foundation locks both.
    private let process: Process
    private let outputFile: String
    private let errorFile: String
    private let ended: AsyncStream<Void>

    fileprivate init(_ process: Process, output: String, errors: String) throws {
        self.process = process
        outputFile = output
        errorFile = errors
        let (ended, continuation) = AsyncStream.makeStream(of: Void.self)
        self.ended = ended
        process.terminationHandler = { _ in continuation.finish() }
        try process.start()
    }

    deinit { if process.isRunning { kill(process.processIdentifier, SIGKILL) } }

    package var pid: Int32 { process.processIdentifier }
    package var isRunning: Bool { process.isRunning }
    package var output: String { (try? String(contentsOfFile: outputFile, encoding: .utf8)) ?? "" }
    package var errors: String { (try? String(contentsOfFile: errorFile, encoding: .utf8)) ?? "" }

    /// Sends a signal. Does nothing if the process has ended, because its id may belong to another process.
    package func signal(_ number: Int32) { if process.isRunning { kill(pid, number) } }

    /// Waits until the process has ended.
    package func ending() async throws -> RaftProgram.Ending {
        for await _ in ended {}
        let code = process.terminationReason == .exit ? process.terminationStatus : 128 + process.terminationStatus
        return .init(
            code: code, output: try Data(contentsOf: URL(fileURLWithPath: outputFile)), errors: errors)
    }
}

extension RaftProgram.Ending {
    /// `errors` without the notice that a command prints if a busy machine has not answered within a second.
    package var errorsWithoutWaiting: String { errors.replacing(/(?m)^raft: waiting for .*, at most .*\n/, with: "") }

    /// Whether the command may succeed later. One that asks every node exits with 1 if only some still catch up.
    package var isTemporary: Bool { [4, 5].contains(code) || (code == 1 && errors.contains("serves no clients")) }
}
