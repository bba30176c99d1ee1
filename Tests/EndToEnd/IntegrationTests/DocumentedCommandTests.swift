import Foundation
import TestSupport
import Testing

/// Checks the commands in the README and the articles against the options that the programs report.
@Suite("Documented commands", .processes)
struct DocumentedCommandTests {
    /// A program and its arguments as they appear in a document.
    struct Shown: Hashable, CustomStringConvertible {
        let place: String
        let words: [String]
        var description: String { "\(place): \(words.joined(separator: " "))" }
    }

    /// A program's description of itself (`--experimental-dump-help`).
    struct Tool: Decodable {
        struct Command: Decodable {
            struct Argument: Decodable {
                struct Name: Decodable { let name: String }
                let kind: String
                let names: [Name]?
            }
            let commandName: String
            let arguments: [Argument]?
            let subcommands: [Command]?
        }
        let command: Command
    }

    /// The commands in shell blocks and in inline code.
    static func commands(in text: String, place: String) -> [Shown] {
        var found: [Shown] = []
        var isShell = false
        var isBlock = false
        let joined = text.replacing("\\\n", with: " ")
        for line in joined.split(separator: "\n", omittingEmptySubsequences: false) {
            let line = line.drop { $0 == " " }
            if line.hasPrefix("```") {
                isBlock.toggle()
                isShell = isBlock && line.dropFirst(3) == "sh"
            } else if isShell {
                found += split(String(line), place)
            } else if !isBlock {
                for code in line.split(separator: "`", omittingEmptySubsequences: false).enumerated()
                where code.offset % 2 == 1 { found += split(String(code.element), place) }
            }
        }
        return found
    }

    /// The commands in one shell line, without comments, variables and surrounding syntax.
    private static func split(_ line: String, _ place: String) -> [Shown] {
        let line = line.prefix(upTo: line.firstRange(of: " #")?.lowerBound ?? line.endIndex)
        var parts: [[String]] = [[]]
        var word = ""
        var quote: Character?
        func end() {
            if !word.isEmpty { parts[parts.count - 1].append(word) }
            word = ""
        }
        for character in line {
            if let open = quote {
                if character == open { quote = nil } else { word.append(character) }
            } else if character == "'" || character == "\"" {
                quote = character
            } else if "&;|()".contains(character) {
                end()
                parts.append([])
            } else if character.isWhitespace {
                end()
            } else {
                word.append(character)
            }
        }
        end()
        return parts.compactMap { words in
            let words = words.drop { $0 == "do" || $0.contains(/^[A-Z_]+=/) }
            guard let first = words.first else { return nil }
            let program = String(first.split(separator: "/").last ?? "")
            guard programs.contains(program) || program == "swift", words.count > 1 else { return nil }
            return Shown(place: place, words: [program] + words.dropFirst())
        }
    }

    private static let programs = ["raft", "raft-simulate"]

    static func documents() throws -> [(path: String, text: String)] {
        let readmes = ["README.md", "Tests/Data/Scenarios/README.md"]
        return try (readmes + Repository.paths(under: "docs", endings: [".md"])).map { path in
            (path, try String(contentsOf: Repository.file(path), encoding: .utf8))
        }
    }

    /// What is wrong with a command, or nil if the program has all its options and subcommands.
    static func mistake(in words: ArraySlice<String>, of tool: Tool) -> String? {
        var command = tool.command
        var isCommandOpen = true
        var isValue = false
        for word in words {
            if isValue {
                isValue = false
                continue
            }
            // The parser answers the second itself, and leaves it out of its list of options.
            if word == "--" || word == "--generate-completion-script" { return nil }
            if word.hasPrefix("-"), word.count > 1 {
                let name = String(word.drop { $0 == "-" }.prefix { $0 != "=" })
                // A number is a value.
                if Double(word) != nil { continue }
                let option = (command.arguments ?? []).first { $0.names?.contains { $0.name == name } == true }
                guard let option else { return "`\(command.commandName)` has no option \(word)" }
                isValue = option.kind == "option" && !word.contains("=")
            } else if isCommandOpen, let subcommands = command.subcommands, !subcommands.isEmpty {
                if word == "help" || word == "…" { return nil }
                guard let next = subcommands.first(where: { $0.commandName == word }) else {
                    // A command may have a default subcommand, which takes values.
                    if (command.arguments ?? []).contains(where: { $0.kind == "positional" }) { continue }
                    return "`\(command.commandName)` has no subcommand \(word)"
                }
                command = next
            } else {
                isCommandOpen = false
            }
        }
        return nil
    }

    @Test("Every documented option and subcommand of our programs exists")
    func ours() async throws {
        let directory = try TemporaryDirectory()
        var tools: [String: Tool] = [:]
        for program in Self.programs {
            let ending = try await RaftProgram.run(
                ["--experimental-dump-help"], program: program, in: directory.path)
            tools[program] = try JSONDecoder().decode(Tool.self, from: ending.output)
        }
        var count = 0
        for document in try Self.documents() {
            for shown in Self.commands(in: document.text, place: document.path) {
                guard let tool = tools[shown.words[0]] else { continue }
                count += 1
                let mistake = Self.mistake(in: shown.words.dropFirst(), of: tool)
                #expect(mistake == nil, "\(shown)")
            }
        }
        #expect(count > 50)
        let raft = try #require(tools["raft"])
        #expect(Self.mistake(in: ["put", "a", "1", "--forwrad"], of: raft) == "`put` has no option --forwrad")
        #expect(Self.mistake(in: ["member", "ad", "4"], of: raft) == "`member` has no subcommand ad")
    }

    @Test("Swift accepts every documented build, run and test command", .needs(program: "swift"))
    func swift() async throws {
        var seen: Set<[String]> = []
        for document in try Self.documents() {
            for shown in Self.commands(in: document.text, place: document.path) where shown.words[0] == "swift" {
                // The package does not exist, because options are checked first.
                let words = [shown.words[1], "--package-path", "/nonexistent"] + shown.words.dropFirst(2)
                guard ["build", "run", "test"].contains(words[0]), seen.insert(words).inserted else { continue }
                let code = try await Self.exitCode(words)
                #expect(code != 64, "\(shown): Swift knows no such option")
            }
        }
        #expect(seen.count > 2)
        #expect(try await Self.exitCode(["run", "--package-path", "/nonexistent", "--no-such-option", "raft"]) == 64)
    }

    private static func exitCode(_ arguments: [String]) async throws -> Int32 {
        let process = Process()
        process.executableURL = URL(filePath: "/usr/bin/env")
        process.arguments = ["swift"] + arguments
        process.standardOutput = FileHandle.nullDevice
        process.standardError = FileHandle.nullDevice
        return try await withCheckedThrowingContinuation { continuation in
            process.terminationHandler = { continuation.resume(returning: $0.terminationStatus) }
            do { try process.start() } catch { continuation.resume(throwing: error) }
        }
    }
}
