internal import RaftPlatform

/// The arguments of this process.
///
/// Swift finds none, not even the program's name, without `/proc` or if a preloaded library has called `setenv`. A command
/// would then print its help and exit with 0, which a script takes for success.
package enum ProcessArguments {
    /// The bytes of the program's name and of each argument; empty if they are lost.
    static let raw = CommandLine.argc > 0 ? fromRuntime() : fromKernel()

    /// Like `CommandLine.arguments`.
    package static let all = raw.map { String(decoding: $0, as: UTF8.self) }

    /// Refuses to run without arguments if Swift has lost them, unless the kernel confirms that there are none.
    ///
    /// - Parameter arguments: those that are about to be parsed. A program may have taken them from `CommandLine`.
    package static func checkNotLost(_ arguments: [String]) throws(Failure) {
        guard arguments.isEmpty, CommandLine.argc == 0, raw.count != 1 else { return }
        throw Failure(.usage, "this process cannot read its arguments; mount /proc, or run it without LD_PRELOAD")
    }

    private static func fromRuntime() -> [[UInt8]] {
        (0..<Int(CommandLine.argc)).compactMap { position in
            CommandLine.unsafeArgv[position].map { argument in
                Array(UnsafeRawBufferPointer(start: argument, count: strlen(argument)))
            }
        }
    }

    private static func fromKernel() -> [[UInt8]] {
        let file = open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return [] }
        defer { close(file) }
        guard let bytes = try? Console.readAll(from: file) else { return [] }
        // Each argument ends with a zero, and may be empty.
        return bytes.split(separator: 0, omittingEmptySubsequences: false).dropLast().map(Array.init)
    }
}
