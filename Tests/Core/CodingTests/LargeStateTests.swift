import Testing

@testable import Raft

private struct Amount: Codable, Hashable {
    var value: Int

    init(_ value: Int) { self.value = value }

    init(from decoder: any Decoder) throws {
        value = try decoder.container(keyedBy: CodingKeys.self).decode(Int.self, forKey: .value)
        if value < 0 { throw RaftError(.corrupt, "an amount is negative") }
    }
}

/// It checks its collection, as a program may.
private struct Ledger<Entries: Collection & Codable & Sendable>: StateMachine, Codable {
    struct Command: ReplicatedCommand, Codable {}
    var entries: Entries
    var count: Int

    init(_ entries: Entries, missing: Int) {
        self.entries = entries
        count = entries.count + missing
    }

    init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        entries = try fields.decode(Entries.self, forKey: .entries)
        count = try fields.decode(Int.self, forKey: .count)
        if entries.count != count { throw RaftError(.corrupt, "entries are missing") }
    }

    func apply(_ command: Command, at id: LogID) {}
}

@Suite("The snapshot of a large Codable state")
struct LargeStateTests {
    private func isSaved(_ entries: some Collection & Codable & Sendable, missing: Int) throws -> Bool {
        var ledger = Ledger(entries, missing: missing)
        var bytes: [UInt8] = []
        guard (try? ledger.snapshot().write { bytes += $0 }) != nil else { return false }
        #expect(try bytes == encoded(ledger, as: .state))
        return true
    }

    @Test(
        "It is saved only if every element, and the state around them, can be decoded",
        arguments: [(last: 5000, missing: 0), (last: -1, missing: 0), (last: 5000, missing: 1)])
    func verified(last: Int, missing: Int) throws {
        let amounts = (0..<LargeCollections.minimumCount).map(Amount.init) + [Amount(last)]
        let results = try [
            isSaved(amounts, missing: missing), isSaved(Set(amounts), missing: missing),
            isSaved(Dictionary(uniqueKeysWithValues: amounts.map { ("\($0.value)", $0) }), missing: missing),
            isSaved(Dictionary(uniqueKeysWithValues: amounts.map { ($0, 1) }), missing: missing),
            isSaved(["outer": amounts], missing: missing),
        ]
        #expect(results.allSatisfy { $0 == (last > 0 && missing == 0) }, "\(results)")
    }

    @Test("Verifying it makes no second copy of a large collection")
    func noCopy() throws {
        let ledger = Ledger((0..<LargeCollections.minimumCount).map(Amount.init), missing: 0)
        let originals = LargeCollections()
        var bytes: [UInt8] = []
        try CBOREncoder.encode(ledger, into: &bytes, refusesNaN: false, maximumDepth: 9, originals: originals)
        let decoded = try CBORDecoder.decode(
            Ledger<[Amount]>.self, from: bytes[...], maximumDepth: 9, isStrict: true, originals: originals)
        let places = [ledger, decoded].map { $0.entries.withUnsafeBytes { UInt(bitPattern: $0.baseAddress) } }
        #expect(places[0] == places[1])
    }
}
