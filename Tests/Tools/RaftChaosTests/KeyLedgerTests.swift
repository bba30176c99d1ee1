import Testing

@testable import RaftChaos

@Suite("The ledger of a run with damage")
struct KeyLedgerTests {
    private var ledger = KeyLedger()

    private func judge(_ number: Int, _ version: UInt64, least: UInt64 = 1) throws -> UInt64 {
        try ledger.judge(
            number, found: KeyLedger.value(number, version).map { (version, $0) }, least: least, by: "a read")
    }

    @Test("An answer may show a write that is under way, but no older and no later one")
    mutating func versions() throws {
        ledger.send(0, 3)
        #expect(try [judge(0, 2, least: 2), judge(0, 3, least: 2)] == [2, 3])
        for wrong in [1, 4] as [UInt64] { #expect(throws: ChaosFailure.self) { try judge(0, wrong, least: 2) } }
        #expect(throws: ChaosFailure.self) { try ledger.judge(0, found: (2, [0]), least: 1, by: "a read") }
    }

    @Test("Only a deleted key may be absent, and it may not return")
    mutating func absence() throws {
        ledger.send(0, 5)
        for number in [0, 9] {
            #expect(throws: ChaosFailure.self) { try ledger.judge(number, found: nil, least: 1, by: "a read") }
        }
        ledger.send(9, KeyLedger.deletedVersion)
        let deleted = try judge(9, KeyLedger.deletedVersion)
        #expect(throws: ChaosFailure.self) { try judge(9, 2, least: deleted) }
    }
}
