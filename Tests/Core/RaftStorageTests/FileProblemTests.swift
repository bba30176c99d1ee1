import Raft
import Testing

@testable import RaftStorage

@Suite("The causes of storage errors")
struct FileProblemTests {
    @Test("Damage keeps its finding apart from its advice")
    func advice() {
        let error = RaftError.corrupt("log", at: 4, "wrong checksum").asLoss
        #expect(error.finding == "log at offset 4: wrong checksum" && error.corruption == .lostEntries)
        #expect(error.message == "\(error.finding). Nothing was changed. \(Format.cure)")
        #expect(error.advising(host: 2).message.hasPrefix("\(error.finding). Nothing was changed. Start this host"))
    }

    @Test("A failed read counts as damage by its cause, whatever the file is called")
    func unreadable() {
        #expect(DamagedData.isDamage(RaftError(.storage, "cannot read log", cause: FileProblem.unreadable)))
        #expect(!DamagedData.isDamage(RaftError(.storage, "cannot read old (error 5)/log: Is a directory (error 21)")))
    }
}
