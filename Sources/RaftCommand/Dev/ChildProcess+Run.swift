internal import FoundationEssentials

extension ChildProcess {
    /// Runs a program to its end, and throws its first line if it fails.
    ///
    /// - Parameter log: a file for its output, which is removed afterwards.
    static func run(_ program: String, _ arguments: [String], log: String) async throws(Failure) {
        defer { try? FileManager.default.removeItem(atPath: log) }
        try? FileManager.default.removeItem(atPath: log)
        let child = try spawn(program, arguments, log: log, hiding: [])
        var ending = child.reap()
        while ending == nil {
            try? await Task.sleep(for: .milliseconds(1))
            ending = child.reap()
        }
        guard ending == .exit(0) else {
            let text = FileManager.default.contents(atPath: log).map { String(decoding: $0, as: UTF8.self) } ?? ""
            let reason = text.split(separator: "\n").first ?? "it ended with \(ending!)"
            throw Failure(
                .refused, "\(program.split(separator: "/").last ?? "") \(arguments.joined(separator: " ")): \(reason)")
        }
    }
}
