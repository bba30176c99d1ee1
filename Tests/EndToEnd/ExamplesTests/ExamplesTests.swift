import Foundation
import Raft
import RaftSimulation
import TestSupport
import Testing

@testable import InMemoryExample
@testable import LedgerExample
@testable import SQLiteExample

@Suite("Conformance of the example state machines", .heavy)
struct ExamplesTests {
    static let counter = StateMachineConformance<InMemoryExample.Counter>(
        command: { .init(UInt8($0.next() % 200)) }, state: { $0.total }, machine: { InMemoryExample.Counter() })

    static let ledger = StateMachineConformance<Ledger>(
        command: { random in
            .init(account: "abc".map { String($0) }[Int(random.next() % 3)], amount: Int32(random.next() % 30) - 10)
        },
        state: { $0.accounts },
        place: {
            let path = FileManager.default.temporaryDirectory.path + "/raft-ledger-\(UUID().uuidString)"
            return .init(
                crash: {
                    // After a power failure the end of the last unsynced line may be missing.
                    guard let bytes = FileManager.default.contents(atPath: path), bytes.count > 3 else { return }
                    try bytes.dropLast(3).write(to: URL(filePath: path))
                }, open: { Ledger(path: path) })
        })

    @Test("The counter passes every check", arguments: StateMachineConformance<InMemoryExample.Counter>.checks)
    func counter(check: StateMachineCheck) { #expect(Self.counter.violation(of: check) == nil) }

    @Test("The ledger, which has its own file, passes every check", arguments: StateMachineConformance<Ledger>.checks)
    func ledger(check: StateMachineCheck) { #expect(Self.ledger.violation(of: check) == nil) }
}
