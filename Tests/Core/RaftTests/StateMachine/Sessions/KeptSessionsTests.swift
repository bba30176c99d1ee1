import Testing

@testable import Raft

@Suite("A state machine that says it keeps sessions")
struct KeptSessionsTests {
    private struct Forgetful: StateMachine {
        static let sessions = SessionSupport.kept
        var lastApplied: LogID? { nil }
        func apply(_ command: SealLab.Jobs.Command, at id: LogID) {}
    }

    @Test("Its first start fails if it lacks the methods")
    func withoutMethods() {
        let failedCommand = FailedCommand(marks: nil, cluster: "", isNamed: false)
        let sessions = AppliedSessions<Forgetful>(
            Configuration(id: 1), published: PublishedSessions(), failedCommand: failedCommand)
        var machine = Forgetful()
        let error = #expect(throws: RaftError.self) { try sessions.check(&machine) }
        #expect(error?.message.contains("must implement keptSessions()") == true)
    }
}
