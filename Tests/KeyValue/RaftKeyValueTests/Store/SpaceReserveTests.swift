import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("The reserve of a full disk is kept for commands")
struct SpaceReserveTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory(isInMemory: true) }

    /// Makes the disk count as full: no disk has room for such a reserve.
    private func causeShortage(_ machine: KeyValueMachine) throws {
        machine.reserve.hold(1 << 60)
        try #require(machine.reserve.shortage != nil)
    }

    @Test("Limited work takes only its share, and other work gets nothing")
    func limits() throws {
        let reserve = try KeyValueMachine(in: directory).reserve
        let whole = reserve.heldBytes
        #expect(!reserve.withholding(reserve.release))
        #expect(reserve.heldBytes == whole && reserve.shortage == nil)

        var share = 128 << 10
        reserve.limiting(to: &share) { while reserve.release() {} }
        #expect(share == 0 && reserve.heldBytes == whole - (128 << 10) && reserve.shortage != nil)
        #expect(reserve.release())
    }

    @Test("An optional write gets nothing of it, and is not repeated at once after a failure")
    func optionalWrite() throws {
        let machine = try KeyValueMachine(in: directory)
        let environment = try machine.opened()
        #expect(try environment.writeIfThereIsRoom { _ in machine.reserve.release() } == false)

        let failed = try environment.writeIfThereIsRoom { _ -> Int in throw RaftError(.outOfSpace, "the disk is full") }
        #expect(failed == nil)
        let answers = try (0...WorkBackoff.skippedCount).compactMap { count in
            try environment.writeIfThereIsRoom { _ in count }
        }
        #expect(answers == [WorkBackoff.skippedCount])
    }

    @Test("On a full disk, neither an idle state nor a stop empties the journal")
    func journal() throws {
        let machine = try KeyValueMachine(in: directory)
        for index in 1...3 { try machine.run(from: UInt64(index), [.put("a", "\(index)")]) }
        try causeShortage(machine)
        for _ in 0..<2 { try machine.maintain() }
        try machine.close()

        let again = try KeyValueMachine(in: directory)
        #expect(try again.opened().hasJournal && again.value("a") == "3")
    }

    @Test("On a full disk, a past revision is read without an index")
    func past() throws {
        let machine = try KeyValueMachine(in: directory, indexRunCount: 4)
        try machine.run(from: 1, (1...40).map { .put("k\($0 % 3)", "\($0)") })
        try causeShortage(machine)
        var query = KeyQuery(KeyRange())
        query.revision = 10
        let values = try machine.read(query).entries.map { String(decoding: $0.value, as: UTF8.self) }
        #expect(values == ["9", "10", "8"])
        #expect(try PreviousRuns(transaction: machine.opened().reader()).lastEnd() == 0)
    }
}
