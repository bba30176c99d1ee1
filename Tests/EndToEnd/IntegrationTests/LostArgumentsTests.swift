import Foundation
import TestSupport
import Testing

@Suite("A process whose arguments Swift cannot find", .long, .processes, .timeLimit(.minutes(20)))
struct LostArgumentsTests {
    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    /// Runs a program with a preloaded library that calls `setenv`, and that also has this C code.
    private func run(_ program: String, _ arguments: [String], adding code: String = "") async throws
        -> RaftProgram.Ending
    {
        let source = """
            #define _GNU_SOURCE
            #include <dlfcn.h>
            #include <stdlib.h>
            #include <string.h>
            __attribute__((constructor)) static void begin(void) { setenv("LIBRARY_IS_LOADED", "1", 1); }
            \(code)
            """
        let built = try await RaftProgram.run(
            ["cc", "-shared", "-fPIC", "-o", "library.so", "-xc", "-"], program: "/usr/bin/env",
            input: Data(source.utf8),
            in: directory.path)
        try #require(built.code == 0, "\(built.errors)")
        let environment = ["LD_PRELOAD": directory.file("library.so"), "ASAN_OPTIONS": "verify_asan_link_order=0"]
        return try await RaftProgram.run(arguments, program: program, environment: environment, in: directory.path)
    }

    @Test("It takes them from the kernel", arguments: ["raft", "DurableExample"])
    func fromKernel(program: String) async throws {
        let wrong = try await run(program, ["serve", "--no-such-option", ""])
        #expect(wrong.code == 2 && wrong.errors.contains("serve"), "\(wrong.errors)")
        #expect(try await run(program, []).code == 0)
    }

    @Test("Without /proc, it fails instead of printing its help", arguments: ["raft", "DurableExample"])
    func withoutProc(program: String) async throws {
        let hiding = """
            int open(const char *path, int flags, int mode) {
                int (*next)(const char *, int, int) = dlsym(RTLD_NEXT, "open");
                return next(strcmp(path, "/proc/self/cmdline") ? path : "", flags, mode);
            }
            """
        let ending = try await run(program, ["serve", "--no-such-option"], adding: hiding)
        #expect(ending.code == 2, "\(ending.text)")
    }
}
