import Synchronization
import Testing

@testable import Raft

@Suite("Polling before sleeping")
struct SpinnerTests {
    /// Returns in how many of `count` waits the thread polls.
    private func polls(_ spinner: inout Spinner, in count: Int, finds: Bool) -> Int {
        var polls = 0
        for _ in 0..<count where spinner.shouldPoll() {
            polls += 1
            spinner.note(found: finds)
        }
        return polls
    }

    @Test("A thread whose work comes late polls in a thousandth of its waits, and always again once work comes soon")
    func adapts() {
        var spinner = Spinner()
        #expect(polls(&spinner, in: 100, finds: true) == 100)
        #expect((90...110).contains(polls(&spinner, in: 100_000, finds: false)))
        _ = polls(&spinner, in: Spinner.maximumSkipCount + 1, finds: true)
        #expect(polls(&spinner, in: 100, finds: true) == 100)
    }

    @Test("A poll ends with or without work")
    func ends() {
        let (found, missed) = (Spinner.poll(Atomic(true)), Spinner.poll(Atomic(false)))
        #expect(found && !missed)
    }
}
