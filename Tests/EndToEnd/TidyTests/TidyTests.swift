import Foundation
import TestSupport
import Testing

@Suite("The house rules", .heavy)
struct TidyTests {
    static let core = SourceFile.all(under: "Sources/Core/Raft")
    /// The campaigns make up `raft-simulate`, so they follow the rules of the product.
    static let sources = SourceFile.all(under: "Sources") + SourceFile.all(under: "Tests/Campaigns")

    /// Whether `text` contains `word` as a whole word.
    static func holds(_ text: String, _ word: String) -> Bool {
        var rest = text[...]
        while let found = rest.range(of: word) {
            let before = text[..<found.lowerBound].last
            let isWhole = word.first?.isLetter != true || !(before?.isLetter ?? false || before == "_")
            let after = rest[found.upperBound...].first
            if isWhole, word.last?.isLetter != true || !(after?.isLetter ?? false || after == "_") { return true }
            rest = rest[found.upperBound...]
        }
        return false
    }

    @Test("The source files are found")
    func found() {
        #expect(Self.core.count > 50)
        #expect(Self.core.contains { $0.path == "Sources/Core/Raft/Roles/Leader/LeaderRules.swift" })
        #expect(throws: Unexpected.self) { try Repository.paths(under: "Sources/Moved", endings: [".swift"]) }
    }

    @Test("Rules files import only DequeModule, never wait, and use no clock or random numbers of their own")
    func pureRules() {
        let rules = Self.core.filter {
            $0.path.contains("/Rules/") || $0.name.hasSuffix("Rules.swift") || $0.name.contains("Rules+")
                || $0.lines.contains { $0.hasSuffix(": RoleActor {") }
        }
        #expect(rules.count >= 10)
        let banned = [
            "await", "async", "Task", "throws", "throw", "Clock", "ContinuousClock", "SuspendingClock", "Date",
            "Thread",
            "SystemRandomNumberGenerator", "UUID", "shuffled", "randomElement", "Locked", "MessageQueue",
        ]
        for file in rules {
            for (number, text) in file.code {
                if Self.holds(text, "import"), !text.contains("import DequeModule") {
                    breach(
                        file.path, number, "a rules file has an import",
                        cure: "Move the code that needs it out of the rules, which may import only DequeModule.")
                }
                for word in banned where Self.holds(text, word) {
                    breach(
                        file.path, number, "`\(word)` in a rules file",
                        cure:
                            "Decide from the message, the node's state and its `now` and `random`; act in EffectExecutor.swift."
                    )
                }
            }
        }
    }

    @Test(
        "The library has no loose tasks, wall clock, unseeded random numbers or deliberate traps")
    func bannedCalls() {
        let banned = [
            ("fatalError(", "Throw, or stop the node with the reason, because the embedding program must continue."),
            ("try!", "Handle the error, or declare that there is none."),
            ("Task {", "Post to a mailbox; use structured concurrency only in the public API."),
            ("Task.detached", "Post to a mailbox; use structured concurrency only in the public API."),
            ("Task.sleep", "Use `Loop.after`: the simulator must be able to move the clock."),
            ("ContinuousClock", "Use `Loop.now`: the simulator must be able to move the clock."),
            ("SuspendingClock", "Use `Loop.now`: the simulator must be able to move the clock."),
            ("Date()", "Use `Loop.now`: no wall clock decides anything."),
            ("SystemRandomNumberGenerator", "Use the node's `RandomSource`, so that a run can be repeated."),
            ("UUID()", "Use the node's `RandomSource`, so that a run can be repeated."),
        ]
        for file in Self.core {
            for (number, text) in file.code {
                for (call, cure) in banned where Self.holds(text, call) {
                    breach(file.path, number, "`\(call)` in the library", cure: cure)
                }
            }
        }
    }

    @Test("Libraries do not import Foundation, but executables may")
    func noFoundation() {
        // RaftCommandLine and RaftAdminTool are parts of `raft` that other executables share; ModuleGraphTests keeps them
        // out of the rest.
        let executables = [
            "Sources/Tools/RaftCommand/", "Sources/Tools/RaftAdminTool/", "Sources/Runtime/RaftCommandLine/",
            "Tests/Campaigns/RaftSimulateCommand/",
        ]
        // The one place where bytes become text.
        let allowed = executables + ["Sources/Network/RaftTransport/Certificates/SavedText.swift"]
        for file in Self.sources where !allowed.contains(where: file.path.hasPrefix) {
            for (number, text) in file.code where Self.holds(text, "import") && text.contains("Foundation") {
                breach(
                    file.path, number, "a library target imports Foundation",
                    cure: "Use the standard library, swift-system or a small function of our own; only executables may."
                )
            }
        }
    }

    @Test("Every unchecked conformance has its reason beside it")
    func reasons() {
        for file in Self.sources {
            for (number, text) in file.code
            where text.contains("@unchecked Sendable") || text.contains("nonisolated(unsafe)") {
                let around = [number - 2, number - 1, number].filter(file.lines.indices.contains).map { file.lines[$0] }
                if !around.contains(where: { $0.contains("//") }) {
                    breach(
                        file.path, number, "an unchecked conformance without its reason",
                        cure: "Explain on the line above or below why two threads never use it at the same time.")
                }
            }
        }
    }

    @Test("Memory that OpenSSL reads stays valid until it is done")
    func memorySources() {
        let home = "Sources/Network/RaftTransport/Certificates/X509Certificate.swift"
        for file in Self.sources where file.path != home {
            for (number, text) in file.code where text.contains("BIO_new_mem_buf") {
                breach(
                    file.path, number, "`BIO_new_mem_buf`, which keeps a pointer to its argument",
                    cure: "Use X509Certificate.reading: an array passed to C may be freed after the call.")
            }
        }
    }

    @Test("The modules that speak to other members read and write no protobuf fields by hand")
    func protobufByHand() {
        let folders = [
            "Sources/Network/RaftTransport", "Sources/Runtime/RaftProcess", "Sources/Runtime/RaftNodes",
            "Sources/Runtime/RaftActors",
        ]
        for file in folders.flatMap({ SourceFile.all(under: $0) }) {
            for (number, text) in file.code where text.contains("WireWriter") || text.contains("PlainReader") {
                breach(file.path, number, "a message bypasses protobuf-c", cure: "Use `ProtobufCodec`.")
            }
        }
    }

    /// This also covers the tables that no listener shows, such as those of a host's groups. RaftEtcd speaks etcd's protocol.
    /// The methods of `ProgramCalls` only label metrics.
    @Test("Methods come only from the generated tables")
    func undeclaredMethods() {
        for file in Self.sources
        where !file.path.contains("/Generated/") && !file.path.hasPrefix("Sources/KeyValue/RaftEtcd/")
            && !file.path.hasSuffix("/ProgramCalls.swift")
        {
            for (number, text) in file.code where Self.holds(text, "Method(") {
                breach(file.path, number, "a method is made by hand", cure: "Declare it in Protos/services.")
            }
        }
    }

    @Test("No lock holds a function directly")
    func lockedFunctions() {
        for file in Self.sources {
            for (number, text) in file.code where text.contains("Locked<") && text.contains(/Locked<\(*@Sendable/) {
                breach(file.path, number, "each access wraps the function again", cure: "Use `LockedFunction`.")
            }
        }
    }

    @Test("No task-local value is a function")
    func taskLocalFunctions() {
        for file in Self.sources {
            for (number, text) in file.code where text.contains("@TaskLocal") && text.contains("->") {
                breach(
                    file.path, number, "setting it crashes in release builds", cure: "Put the function into a class.")
            }
        }
    }

    @Test("No test that listens on a port shares its threads with the simulations")
    func heavyListeners() {
        let suites = SourceFile.all(under: "Tests").filter { file in
            file.lines.contains { $0.hasPrefix("@Suite(") && $0.contains(", .heavy") }
        }
        #expect(suites.count > 50)
        for file in suites {
            for (number, text) in file.code where text.contains("Ports" + ".free(") {
                breach(
                    file.path, number, "a heavy suite takes a port, though its tasks may wait minutes for a thread",
                    cure: "Move the test to a suite with the trait `.live`.")
            }
        }
    }

    @Test("No unfinished code is left")
    func unfinished() {
        let marks = ["TO" + "DO", "FIX" + "ME", "XX" + "X", "HA" + "CK"]
        for file in Self.sources + SourceFile.all(under: "Tests") {
            for (number, text) in file.lines.enumerated() {
                for mark in marks where Self.holds(text, mark) {
                    breach(file.path, number + 1, "`\(mark)`", cure: "Finish it, or remove it and open an issue.")
                }
            }
        }
    }

    @Test("The helper functions recognise whole words and comments")
    func selfTest() {
        #expect(Self.holds("let x = await y", "await"))
        #expect(!Self.holds("let awaiting = 1", "await"))
        #expect(!Self.holds("unawait", "await"))
        #expect(!Self.holds("raft-XX" + "XXXX", "XX" + "X"))
        #expect(Self.holds("Task { }", "Task"))
        #expect(!Self.holds("TaskLike", "Task"))
        #expect(Self.holds("_ = Task { run() }", "Task {") && !Self.holds("group.addTask { run() }", "Task {"))
        let file = SourceFile(path: "a/b.swift", lines: ["let a = 1  // await", "/// Task {"])
        #expect(file.code.map(\.text) == ["let a = 1  ", ""])
    }
}
