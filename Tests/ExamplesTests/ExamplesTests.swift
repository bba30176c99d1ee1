import Foundation
import Raft
import RaftSimulation
import TestSupport
import Testing

@testable import InMemoryExample
@testable import LedgerExample
@testable import LockExample
@testable import SQLiteExample

@Suite("Conformance of the example state machines", .heavy)
struct ExamplesTests {
    static let counter = StateMachineConformance<InMemoryExample.Counter>(
        command: { .init(UInt8($0.next() % 200)) }, state: { $0.total }, machine: { InMemoryExample.Counter() })

    static let locks = StateMachineConformance<Locks>(
        command: { random in
            let name = "lock \(random.next() % 3)"
            guard random.next() % 4 > 0 else { return .release(name, token: random.next() % 120) }
            return .acquire(
                name, owner: "owner \(random.next() % 3)", now: Int64(random.next() % 2000),
                milliseconds: Int64(random.next() % 300))
        },
        state: { $0.held }, machine: { Locks() })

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

    @Test("The lock service passes every check", arguments: StateMachineConformance<Locks>.checks)
    func locks(check: StateMachineCheck) { #expect(Self.locks.violation(of: check) == nil) }

    @Test("The ledger, which has its own file, passes every check", arguments: StateMachineConformance<Ledger>.checks)
    func ledger(check: StateMachineCheck) { #expect(Self.ledger.violation(of: check) == nil) }

    @Test("After a lock has changed hands, only the later holder may write")
    func fencing() {
        var (locks, vault) = (Locks(), Vault())
        func at(_ index: LogIndex) -> LogID { LogID(term: 1, index: index) }
        let ann = Locks.Command.acquire("a", owner: "ann", now: 0, milliseconds: 10)
        let bob = Locks.Command.acquire("a", owner: "bob", now: 9, milliseconds: 10)
        #expect(locks.apply(ann, at: at(3)) == .granted(token: 3))
        #expect(locks.apply(ann, at: at(4)) == .granted(token: 3))
        #expect(locks.apply(bob, at: at(5)) == .taken(by: "ann"))
        #expect(
            locks.apply(.acquire("a", owner: "bob", now: 10, milliseconds: 10), at: at(6)) == .granted(token: 6))
        #expect(vault.write("bob", token: 6) && !vault.write("ann", token: 3) && vault.content == "bob")
        #expect(locks.apply(.release("a", token: 3), at: at(7)) == .notHeld)
        #expect(locks.apply(.release("a", token: 6), at: at(8)) == .released && locks.held == [])
    }
}
