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
        "Nothing is suggested for a right command, an option, or a word that resembles none",
        arguments: [["get", "stauts"], ["--hepl"], ["frobnicate"], [], [""]])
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
