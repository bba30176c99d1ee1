import Raft
import RaftProtocol
import RaftTransport
import Testing

/// A round trip cannot notice a wrong field, because both directions use the same mapping. These bytes follow Protos.
@Suite("Messages with one mapping for both directions")
struct MappedMessageTests {
    private func expect<Message: MappedMessage & Equatable>(_ message: Message, is bytes: [UInt8]) throws {
        #expect(message.encoded() == bytes)
        #expect(try Message(decoding: bytes) == message)
    }

    @Test("Numbers, flags, texts and lists go into the fields that the protocol names")
    func fields() throws {
        try expect(
            KeepSessionRequest(session: SessionID(7), lowestUnanswered: 3, forwards: true), is: [8, 7, 16, 3, 88, 1])
        var (list, replica) = (GroupList(host: 2), GroupList.Replica(of: "g"))
        (replica.role, replica.voters, replica.learners) = ("", [1, 2], [3])
        (list.replicas, list.addresses) = ([replica], ["a"])
        try expect(list, is: [8, 2, 26, 10, 10, 1, 103, 50, 2, 1, 2, 82, 1, 3, 42, 1, 97])
    }

    @Test("Nil is a missing field, and differs from zero only where a flag says so")
    func absence() throws {
        try expect(TransferLeadershipRequest(target: nil), is: [])
        var turn = RequestBackupTurnRequest(interval: .milliseconds(5), newestAge: nil, isWriting: false, isReady: true)
        try expect(turn, is: [8, 5, 40, 1])
        turn.newestAge = .zero
        try expect(turn, is: [8, 5, 16, 1, 40, 1])
    }

    @Test("A message is refused if it is cut off, exceeds its budget, lacks a part or names an unknown action")
    func refusals() {
        let long = RepairAgendaRequest(.dropTimer, id: String(repeating: "x", count: 5000)).encoded()
        for bytes in [[8], [8, 99], long] {
            #expect(throws: RPCStatus.self) { try RepairAgendaRequest(decoding: bytes) }
        }
        #expect(throws: RPCStatus.self) { try ReloadCertificatesResponse(decoding: []) }
    }
}
