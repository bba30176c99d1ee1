import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("The key-value state machine and a simple model")
struct ReferenceTests {
    /// Removes the reason of a refusal, because the model has none.
    private static func bare(_ output: KeyValueOutput) -> KeyValueOutput {
        if case .refused = output { return .refused("") }
        return output
    }

    @Test(
        "Random commands give the same outputs, keys and history as the model, through batches, snapshots and restarts",
        arguments: 0..<24 as Range<UInt64>)
    func random(seed: UInt64) throws {
        let directory = try TemporaryDirectory(isInMemory: true)
        var name = "0"
        // With the small size, records are moved and files deleted all the time.
        let mapBytes = seed.isMultiple(of: 2) ? 1 << 20 : 64
        var machine = try KeyValueMachine(in: directory, name, mapBytes: mapBytes)
        var source = CommandSource(seed: seed)
        var reference = ReferenceModel()
        var next: UInt64 = 10
        var refusedCount = 0
        for round in 1...60 {
            let count = Int.random(in: 1...12, using: &source.random)
            let commands = (0..<count).map { source.next(next + UInt64($0)) }
            let outputs = try machine.run(from: next, commands).map(Self.bare)
            let expected = commands.enumerated().map { reference.apply($1, at: next + UInt64($0)) }
            #expect(outputs == expected, "seed \(seed), round \(round)")
            refusedCount += expected.count { $0 == .refused("") }
            next += UInt64(count)
            #expect(try machine.dump() == reference.sorted, "seed \(seed), round \(round)")
            #expect(try machine.leases().map(\.id) == reference.leases.sorted(), "seed \(seed), round \(round)")
            let changes = try machine.changes(after: ChangePosition(revision: machine.compacted)).changes
            #expect(changes == reference.changes, "seed \(seed), round \(round)")
            try machine.verify()
            let digest = machine.stateDigest
            defer { #expect(digest != nil && machine.stateDigest == digest, "seed \(seed), round \(round)") }
            switch Int.random(in: 0..<8, using: &source.random) {
            case 0:
                // A follower that gets the snapshot continues in place of the state machine.
                let last = LogID(term: 1, index: LogIndex(next - 1))
                let snapshot = try machine.snapshot()
                var contents = SnapshotContents(try snapshot.stored(through: last), pieceBytes: 100)
                name = "\(round)"
                let follower = try KeyValueMachine(in: directory, name, mapBytes: mapBytes)
                try follower.restore(&contents, through: last)
                machine = follower
            case 1:
                try machine.close()
                machine = try KeyValueMachine(in: directory, name, mapBytes: mapBytes)
            case 2, 3:
                try machine.maintain()
                while try machine.clean() {}
            default: break
            }
            if outputs != expected { return }
        }
        #expect(refusedCount > 0)
    }
}
