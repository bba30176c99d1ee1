import Testing

@testable import Raft

@Suite("Seals and the hashes in them")
struct SealLedgerTests {
    private func ledger(_ values: [UInt64: UInt64], after: LogIndex = 0) -> SealLedger {
        var ledger = SealLedger(after: after)
        ledger.add(values.map { SealPart($0.value, in: LogIndex($0.key)) }.sorted())
        return ledger
    }

    private func hash(_ value: some Encodable) throws -> UInt64 {
        try encoded(value, as: .output).withUnsafeBytes(ReplyHash.of)
    }

    @Test("A mismatch names the first entry that differs")
    func mismatch() {
        let seal = ledger([3: 1, 5: 2, 6: 3]).seal(after: 0, through: 7, build: 0)
        #expect(ledger([3: 1, 5: 2, 6: 3, 8: 9]).mismatch(with: seal) == nil)
        #expect(ledger([3: 1, 5: 9, 6: 9]).mismatch(with: seal) == 5...5)
        #expect(ledger([5: 2, 6: 3]).mismatch(with: seal) == 3...3)
        #expect(ledger([3: 1, 5: 2, 6: 3, 7: 4]).mismatch(with: seal) == 7...7)
        #expect(ledger([3: 2, 5: 1, 6: 3]).mismatch(with: seal) == 3...3)
    }

    @Test("A replica abstains only from a seal with parts that it has not seen")
    func blind() {
        let seal = ledger([5: 2, 6: 3]).seal(after: 0, through: 7, build: 0)
        #expect(ledger([6: 9], after: 5).mismatch(with: seal) == nil)
        #expect(ledger([5: 2, 6: 9], after: 4).mismatch(with: seal) == 6...6)
        let ofBlindLeader = ledger([6: 3], after: 5).seal(after: 0, through: 7, build: 0)
        #expect(ledger([5: 2, 6: 3]).mismatch(with: ofBlindLeader) == nil)
    }

    @Test("A snapshot carries the unsealed parts and the stop, and a restore drops them")
    func snapshot() throws {
        var saved = ledger([5: 2, 6: 3], after: 2)
        saved.apply(.stop(WriteStop(end: .otherBuild(than: 4), cause: "node 2 differs")), at: 7)
        let bytes = saved.encoded(through: 7)
        #expect(try SealLedger(decoding: bytes, through: 7) == saved)
        #expect(try SealLedger(decoding: bytes, through: 1000) == SealLedger(after: 1000))
        #expect(throws: RaftError.self) { try SealLedger(decoding: bytes.dropLast(), through: 7) }
        let quiet = SealLedger(after: 3)
        #expect(quiet.encoded(through: 7).isEmpty)
        #expect(try SealLedger(decoding: quiet.encoded(through: 7, mayOmitParts: true), through: 7) == quiet)
    }

    @Test("Notes come back from their bytes, and no range in one can trap")
    func notes() {
        var seal = ledger([5: 2]).seal(after: 0, through: 7, build: 9)
        for note in [SealNote.seal(seal), .stop(WriteStop(end: .copy, cause: "accepted")), .resume] {
            #expect(SealNote(note.encoded[...]) == note && TrapNote(note.encoded[...]) == nil)
        }
        seal.after = LogIndex(.max)
        seal.through = 1
        #expect(ledger([5: 2]).mismatch(with: seal) == 1...1)
    }

    @Test("The order of lists does not count, but all else does")
    func order() throws {
        #expect(try hash(["a": [1, 2, 3]]) == hash(["a": [3, 1, 2]]))
        #expect(try hash([Double.nan]) == hash([-Double.nan]))
        let others = [
            try hash([["a": 1, "b": 2], ["a": 3, "b": 4]]), try hash([["a": 1, "b": 4], ["a": 3, "b": 2]]),
            try hash([1, 1]), try hash([1]), try hash([2, 0]), try hash("1"), try hash(1), try hash(-2),
        ]
        #expect(Set(others).count == others.count)
    }

    @Test("The pairs of a dictionary count, also if it is encoded as a list")
    func pairs() throws {
        struct Failure: Error, Codable {}
        struct Jobs: Codable, ReplicatedOutput { var owners: [[Int]: String]? }
        func hash<Output>(_ output: Output) throws -> UInt64 {
            guard let codec = OutputCodec<Output>.found else { throw OutputCodec<Output>.missing }
            return codec.encode(output).withUnsafeBytes(codec.hash) &+ (codec.hashOfPairs?(output) ?? 0)
        }
        let one = [[1]: "ann", [2, 3]: "bob"]
        let other = [[1]: "bob", [2, 3]: "ann"]
        #expect(try hash(one) != hash(other))
        #expect(try hash(one) == hash([[1]: "ann", [3, 2]: "bob"]))
        #expect(try hash(Optional(Jobs(owners: one))) != hash(Optional(Jobs(owners: other))))
        #expect(try hash(Result<_, Failure>.success(one)) != hash(Result<_, Failure>.success(other)))
        #expect(try hash(Jobs()) == hash([String: Int]()))
    }

    @Test("A reply that gains a nil keeps its hash")
    func gainsNil() throws {
        #expect(try hash(["a": 1, "b": nil] as [String: Int?]) == hash(["a": 1]))
        let optional = try #require(OutputCodec<Int?>.found)
        #expect(optional.encode(nil).withUnsafeBytes(optional.hash) == [UInt8]().withUnsafeBytes(ReplyHash.of))
        #expect(try hash(Int?.none) == [UInt8]().withUnsafeBytes(ReplyHash.of))
    }

    @Test("An output with an object is not hashed, because later commands can change it")
    func objects() throws {
        final class Account: Codable { var balance = 0 }
        func isHashed<Output>(_: Output.Type) throws -> Bool {
            guard let codec = OutputCodec<Output>.found else { throw OutputCodec<Output>.missing }
            return [UInt8(1)].withUnsafeBytes(codec.hash) != [UInt8(2)].withUnsafeBytes(codec.hash)
        }
        #expect(try !isHashed([Account].self))
        #expect(try isHashed([String: [Int]].self) && isHashed(Int?.self) && isHashed(String.self))
    }

    @Test("The hash never changes, and any bytes have one")
    func stable() throws {
        #expect(try hash(["a": [1, 2, 3]]) == 0x0BFC_FCC9_284E_ABC1)
        let deep = [UInt8](repeating: 0x81, count: 100_000) + [0]
        let endless: [UInt8] = [0x9B] + [UInt8](repeating: 0xFF, count: 8) + [1]
        #expect(deep.withUnsafeBytes(ReplyHash.of) == 100_001)
        #expect(endless.withUnsafeBytes(ReplyHash.of) == endless.withUnsafeBytes { StableHash.of($0) })
    }
}
