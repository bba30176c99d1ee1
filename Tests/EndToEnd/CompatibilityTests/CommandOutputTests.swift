import Testing

@Suite("The comparison of a command's output with that of a release")
struct CommandOutputTests {
    @Test(
        "Only added fields pass, and other values if the shape alone counts",
        arguments: [
            (#"{"a":[{"b":1}]}"#, #"{"c":2,"a":[{"b":1,"d":3}]}"#, true, true),
            (#"{"a":1}"#, #"{"a":2}"#, false, true),
            (#"{"a":1}"#, #"{"a":"1"}"#, false, false),
            (#"{"a":1}"#, #"{"a":true}"#, false, false),
            (#"{"a":1}"#, #"{"a":null}"#, false, false),
            (#"{"a":null}"#, "{}", false, false),
            (#"{"a":[1]}"#, #"{"a":[]}"#, false, false),
            ("823080600", #""2027-01-31T09:30:00Z""#, false, false),
            ("node 9   leads", "node 10  leads", false, true),
            ("node 1 leads", "node 1 is the leader", false, false),
            ("nothing is held\n", "nothing is held\nID  KIND\n", false, false),
        ])
    func text(recorded: String, later: String, isExact: Bool, hasShape: Bool) {
        for (comparison, expected) in [(CommandOutput.Comparison.exact, isExact), (.shape, hasShape)] {
            let output = CommandOutput(command: "raft", comparison: comparison, code: 0, text: recorded)
            var laterOutput = output
            laterOutput.text = later
            #expect(output.isKept(by: laterOutput) == expected)
            laterOutput.code = 1
            #expect(!output.isKept(by: laterOutput))
        }
    }
}
