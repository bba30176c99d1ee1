import Foundation
import TestSupport
import Testing

@Suite("What differs between systems stays in the platform layer", .heavy)
struct PlatformRulesTests {
    private let home = "Sources/Core/RaftPlatform/CLibrary.swift"

    @Test("Only one file imports the C library, and no module passes it on")
    func imports() {
        var importers: Set<String> = []
        for file in TidyTests.sources + SourceFile.all(under: "Tests") + SourceFile.all(under: "Examples") {
            for (number, line) in zip(1..., file.lines.prefix(30)) where line.contains("import ") {
                let name = line.split(separator: " ").last?.prefix { $0 != "." } ?? ""
                if ["Glibc", "Darwin", "Musl", "CPlatform"].contains(name) { importers.insert(file.path) }
                if name == "RaftPlatform", file.path.hasPrefix("Sources/"), !line.hasPrefix("internal ") {
                    breach(file.path, number, "users could get the C library", cure: "Import it as `internal`.")
                }
            }
        }
        #expect(importers == [home], "Import RaftPlatform instead.")
    }

    @Test("Swift makes no call that is missing or means something else on macOS")
    func calls() {
        let banned: Set<Substring> = [
            "fsync", "fdatasync", "msync", "posix_fallocate", "posix_fadvise", "CLOCK_BOOTTIME", "CLOCK_MONOTONIC",
            "pthread_create", "pthread_cond_timedwait", "nice", "getrusage", "dlopen", "SOCK_STREAM", "st_mtim",
        ]
        let files = TidyTests.sources.filter { $0.lines.contains("internal import RaftPlatform") }
        #expect(files.count > 50)
        for file in files {
            for (number, text) in file.code {
                for word in text.split(whereSeparator: { " .,()!".contains($0) }) where banned.contains(word) {
                    breach(file.path, number, "`\(word)` is not portable", cure: "Use what CPlatform.h offers.")
                }
            }
        }
    }

    @Test("The layer's header is the same for all bodies, and declares nothing of the C library")
    func header() {
        let lines = SourceFile.all(under: "Sources/Core/CPlatform/include", endings: [".h"]).flatMap(\.lines)
        #expect(lines.filter { $0.hasPrefix("#include") } == ["bool", "def", "int"].map { "#include <std\($0).h>" })
        #expect(!lines.contains { $0.contains("RAFT_POSIX") })
    }
}
