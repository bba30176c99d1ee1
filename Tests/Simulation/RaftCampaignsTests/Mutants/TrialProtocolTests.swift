import TestSupport
import Testing

@testable import RaftCampaigns

@Suite("The output of a process that tries a mutant", .heavy)
struct TrialProtocolTests {
    @Test(
        "Each line survives printing and parsing",
        arguments: [
            TrialLine.began(0), .ended(.max), .killed(7, invariant: "I9", text: "node 1 granted 2, its disk has 3"),
        ])
    func lines(_ line: TrialLine) {
        #expect(TrialLine(line.text) == line)
    }

    @Test("A text of several lines is printed as one line")
    func newlines() {
        #expect(TrialLine.killed(1, invariant: "I1", text: "a\nb\r\nc").text == "killed 1 I1 a b c")
    }

    @Test(
        "Other lines are ignored",
        arguments: [
            "", "began", "began x", "began 1 2", "ended -1", "killed 1", "killed 1 I9",
            "Fatal error: index out of range",
        ])
    func noise(_ text: String) {
        #expect(TrialLine(text) == nil)
    }

    @Test("The lowest seed that detected the mutant counts, and unfinished seeds are known")
    func progress() {
        var progress = TrialProgress()
        for line in [
            TrialLine.began(5), .began(4), .ended(4), .began(6), .killed(6, invariant: "I1", text: "b"), .began(7),
            .killed(5, invariant: "I2", text: "a"),
        ] {
            progress.take(line)
        }
        #expect(progress.open == [7])
        #expect(progress.endedCount == 1)
        #expect(progress.kill?.seed == 5)
        #expect(progress.kill?.invariant == "I2")
    }

    @Test("A recorded seed consists of the mutant's number, its name and the seed")
    func kept() throws {
        let table = try MutantTable(text: "4.1\tvote-for-any-log\tswarm\t-\t-\tA.swift\tfault\tsource")
        let kept = KeptSeed("4.1\tvote-for-any-log\t26", in: table)
        #expect(kept == KeptSeed(number: "4.1", name: "vote-for-any-log", seed: 26))
        #expect(kept?.line == "4.1\tvote-for-any-log\t26")
        for bad in [
            "4.2\tvote-for-any-log\t26", "4.1\tvote-for-any-log", "4.1\tvote-for-any-log\tx", "4.1 vote-for-any-log 26",
        ] {
            #expect(KeptSeed(bad, in: table) == nil, "\(bad)")
        }
    }
}
