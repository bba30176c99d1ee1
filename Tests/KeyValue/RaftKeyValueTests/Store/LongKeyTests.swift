import CLMDB
import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("Keys of more than 511 bytes")
struct LongKeyTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory(isInMemory: true) }

    private func nested(_ steps: NestedTransaction.Step...) -> KeyValueCommand {
        .transaction(KeyValueTransaction(NestedTransaction(then: steps)))
    }

    /// A key that often shares its first 511 bytes with others.
    private func key(_ random: inout SeededGenerator) -> [UInt8] {
        let starts: [[UInt8]] = [
            [UInt8](repeating: 5, count: 511), [UInt8](repeating: 5, count: 510) + [6],
            [UInt8](repeating: 5, count: 503),
            [4], [5], [6],
            // At the ends of the second and third parts, and near the limit.
            [UInt8](repeating: 5, count: 1013), [UInt8](repeating: 5, count: 1014), [UInt8](repeating: 5, count: 1516),
            [UInt8](repeating: 5, count: 1013) + [6], [UInt8](repeating: 5, count: 8189),
        ]
        return starts[Int.random(in: starts.indices, using: &random)]
            + (0..<Int.random(in: 0..<4, using: &random)).map { _ in UInt8.random(in: 0...2, using: &random) }
    }

    @Test("They are in order with all others in ranges, now and in the past, and in snapshots")
    func order() throws {
        var random = SeededGenerator(seed: 3)
        var machine = try KeyValueMachine(in: directory, indexRunCount: 20)
        var states: [[[UInt8]: UInt64]] = [[:]]
        for revision in 1...800 as ClosedRange<UInt64> {
            let key = key(&random)
            var keys = states[states.count - 1]
            if Int.random(in: 0..<3, using: &random) == 0 {
                try machine.run(from: revision, [nested(.delete(KeyRange(key: key)))])
                keys[key] = nil
            } else {
                try machine.run(from: revision, [nested(.put(key, [1]))])
                keys[key] = revision
            }
            states.append(keys)
            if revision == 200 {
                let other = try KeyValueMachine(in: directory, "other", indexRunCount: 20)
                try other.restore(from: machine, through: revision)
                #expect(other.stateDigest == machine.stateDigest)
                machine = other
            }
            guard revision % 10 == 0 else { continue }
            let (from, upTo) = (self.key(&random), self.key(&random))
            for past in [revision, UInt64.random(in: 1...revision, using: &random)] {
                for range in [KeyRange(), KeyRange(from: from), KeyRange(from: from, upTo: upTo)] {
                    let expected = states[Int(past)].keys.filter { range.contains($0) }
                        .sorted { (memcmp($0, $1, min($0.count, $1.count)), $0.count) < (0, $1.count) }
                    let found = try machine.read(KeyQuery(range, revision: past)).entries
                    #expect(found.map(\.key) == expected, "\(past) at \(revision)")
                    #expect(found.allSatisfy { states[Int(past)][$0.key] == $0.revision })
                }
            }
            try machine.verify()
        }
        try machine.run(from: 801, [nested(.delete(KeyRange()))])
        let transaction = try machine.reader().transaction
        for database in [
            transaction.databases.longPrefixes, transaction.databases.longLinks, transaction.databases.longNames,
        ] {
            #expect(try transaction.table(database).statistics().ms_entries == 0)
        }
    }

    @Test("They belong to leases, and are deleted with them in order")
    func leases() throws {
        let machine = try KeyValueMachine(in: directory)
        let long = [UInt8](repeating: 5, count: 4096)
        try machine.run(
            from: 1,
            [
                .grant(milliseconds: 5000), nested(.put(long, [1], lease: 1)), nested(.put([6], [1], lease: 1)),
                nested(.put(long.dropLast(), [1], lease: 1)), nested(.put([UInt8](long.prefix(600)), [1], lease: 1)),
                nested(.put([UInt8](long.prefix(600)), [1])),
            ])
        #expect(try machine.leases().map(\.keyCount) == [3])
        #expect(try machine.reader().keys(ofLease: 1) == [long.dropLast(), long, [6]])
        #expect(try machine.run(from: 7, [.revoke(lease: 1)]) == [.revoked(wasThere: true, keyCount: 3)])
        let changes = try machine.changes(after: ChangePosition(revision: 6)).changes
        #expect(changes.map(\.key) == [long.dropLast(), long, [6]])
        #expect(try machine.dump().map(\.key.count) == [600])
    }

    @Test("Only nested transactions can have them, up to 8192 bytes")
    func limit() throws {
        let machine = try KeyValueMachine(in: directory)
        let long = [UInt8](repeating: 5, count: 8193)
        let outputs = try machine.run(
            from: 1, [.put(key: long.dropLast(), value: []), nested(.put(long, [])), nested(.put(long.dropLast(), []))])
        #expect(outputs[0] == .refused("the key has 8192 bytes, the limit is 511; shorten it, or store a hash of it"))
        #expect(
            outputs[1]
                == .refused("in a put: the key has 8193 bytes, the limit is 8192; shorten it, or store a hash of it"))
        #expect(try machine.dump().map(\.key.count) == [8192])
        #expect(try machine.get(long.dropLast())?.revision == 3)
        // Release 0.2.0 would refuse them, and its state would differ.
        #expect([1000, 1001].map { nested(.put(Array(long.prefix($0)), [])).requiredVersion } == [1, 3])
    }
}
