import Testing

@testable import RaftAdminTool
@testable import RaftCommand

@Suite("Suggestions for mistyped commands")
struct SuggestionTests {
    @Test(
        "A mistyped command is answered with the one that was meant",
        arguments: [
            (["stauts"], "Did you mean `raft status`?"), (["member", "lst"], "Did you mean `raft member list`?"),
            (["gett", "a"], "Did you mean `raft get`?"),
        ])
    func mistyped(arguments: [String], line: String) {
        #expect(Suggestion.line(for: arguments, of: RaftCommand.self) == line)
    }

    @Test(
        "Another program's word is answered with the command that does the job, not with one that is spelled alike",
        arguments: [
            ("del a", "delete"), ("set a 1", "put"), ("version", "--version"), ("ls", "range"),
            ("backup", "snapshot save"), ("snapshot backup", "snapshot save"), ("restore", "snapshot restore"),
            ("member rm 3", "member remove"), ("member ls", "member list"), ("cert renew", "cert rotate"),
        ])
    func synonyms(words: String, meant: String) {
        let arguments = words.split(separator: " ").map(String.init)
        #expect(Suggestion.line(for: arguments, of: RaftCommand.self) == "Did you mean `raft \(meant)`?")
    }

    @Test(
        "A command without --prefix points to range",
        arguments: ["get [<options>] <key>", "range [<options>] [<prefix>]"])
    func prefix(usage: String) {
        let text = RaftCommand.explained("Error: Unknown option '--prefix'\nUsage: raft \(usage)")
        #expect(text.contains("raft range PREFIX\nUsage: ") && !text.contains("raft put"))
    }

    @Test(
        "Nothing is suggested for a right command, an option, or a word that resembles none",
        arguments: [["get", "stauts"], ["--hepl"], ["frobnicate"], [], [""], ["cert", "del"]])
    func others(arguments: [String]) {
        #expect(Suggestion.line(for: arguments, of: RaftCommand.self) == nil)
    }

    @Test("Only commands that take a key explain how to write one that begins with -")
    func keys() {
        let put = "Error: Unknown option '--a'\nUsage: raft put [<options>] <key> <value>"
        #expect(RaftCommand.explained(put).contains("raft put -- KEY -VALUE\nUsage: "))
        let bench = "Error: Unknown option '--duration'\nUsage: raft bench [<options>] <workload>"
        #expect(RaftCommand.explained(bench) == bench)
    }
}
