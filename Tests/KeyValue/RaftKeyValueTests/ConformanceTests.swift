import Raft
import RaftSimulation
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("Conformance of the key-value state machine", .heavy)
struct ConformanceTests {
    /// Everything that the state machine holds.
    private struct Contents: Equatable, CustomStringConvertible {
        var entries: [KeyValue]
        var changes: [KeyChange]
        /// The history before this position has been compacted.
        var front: ChangePosition
        var leases: [LeaseSummary]

        var description: String {
            let keys = entries.map {
                "\(String(decoding: $0.key, as: UTF8.self))=\($0.value)@\($0.revision),\($0.created),\($0.version)"
            }
            return "\(keys + changes.map { "\($0.position) \($0)" } + ["\(front)"] + leases.map { "\($0)" })"
        }
    }

    static let conformance = StateMachineConformance<KeyValueMachine>(
        command: { random in
            // Both sources of commands use common keys.
            let key = random.next() % 3 == 0 ? Array("ab".utf8) : Array("key\(random.next() % 4)".utf8)
            let value = [UInt8](repeating: UInt8(random.next() % 3), count: Int(random.next() % 3))
            switch random.next() % 14 {
            case 10...13:
                var source = CommandSource(seed: random.next())
                return source.next(random.next() % 100 + 5)
            case 0: return .put(key: [], value: value)
            case 1: return .put(key: [UInt8](repeating: 7, count: 600), value: value)
            case 2, 3: return .delete(key: key)
            case 4: return .compareAndSwap(key: key, expectation: .absent, value: value)
            case 5: return .compareAndSwap(key: key, expectation: .value([]), value: value)
            case 6: return .compareAndSwap(key: key, expectation: .revision(random.next() % 100), value: value)
            default: return .put(key: key, value: value)
            }
        },
        state: { machine in
            let front = ChangePosition(revision: machine.compacted)
            return Contents(
                entries: try machine.dump(), changes: try machine.changes(after: front, maximumBytes: .max).changes,
                front: front, leases: try machine.leases())
        },
        place: {
            let directory = try TemporaryDirectory(isInMemory: true)
            let starts = Locked(1)
            return .init(crash: { starts.withLock { $0 += 1 } }) {
                try KeyValueMachine(in: directory, mountID: "start \(starts.withLock { $0 })")
            }
        })

    @Test(
        "The key-value state machine passes every check", .exhaustive,
        arguments: StateMachineConformance<KeyValueMachine>.checks)
    func conforms(check: StateMachineCheck) {
        #expect(Self.conformance.violation(of: check) == nil)
    }

    @Test("The effect of commands never changes, because members of different versions must not diverge")
    func fingerprint() throws {
        let fingerprint = try Self.conformance.fingerprint()
        #expect(fingerprint == 1_722_783_972)
    }
}
