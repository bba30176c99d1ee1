#if canImport(Testing)
    internal import Foundation
    internal import Testing

    /// Runs the current test again in a process of its own, and returns whether `body` has ended that with a trap.
    ///
    /// Swift Testing's exit tests start a thread that waits for any child. It spins while a child that another test has
    /// started is dead and not yet reaped.
    public func endsInTrap(_ body: () -> Void) async throws -> Bool {
        let variable = "RAFT_TRAP_MARK"
        if let mark = ProcessInfo.processInfo.environment[variable] {
            try Data().write(to: URL(filePath: mark))
            body()
            _exit(0)
        }
        guard let id = Test.current?.id else { throw Unexpected("no test is running") }
        let name = NSRegularExpression.escapedPattern(for: id.nameComponents.joined(separator: "/"))
        let (process, directory) = (Process(), try TemporaryDirectory())
        process.executableURL = Bundle.main.executableURL
        process.arguments =
            TestProgram.bundleArguments + [
                "--testing-library", "swift-testing", "--filter", "^\(id.moduleName)\\.\(name)",
            ]
        process.environment = ProcessInfo.processInfo.environment.merging([
            variable: directory.file("reached"), "SWIFT_BACKTRACE": "enable=no",
        ]) { $1 }
        process.currentDirectoryURL = URL(filePath: directory.path)
        (process.standardOutput, process.standardError) = (FileHandle.nullDevice, FileHandle.nullDevice)
        let hasTrapped: Bool = try await withCheckedThrowingContinuation { continuation in
            process.terminationHandler = { continuation.resume(returning: $0.terminationReason == .uncaughtSignal) }
            do { try process.start() } catch { continuation.resume(throwing: error) }
        }
        return hasTrapped && FileManager.default.fileExists(atPath: directory.file("reached"))
    }
#endif
