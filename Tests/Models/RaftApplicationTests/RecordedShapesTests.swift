import Testing

@testable import Raft
@testable import RaftApplication

private enum Status: Int, Codable { case open, paid }
private enum Renumbered: Int, Codable { case draft, open, paid }

private struct Unexaminable: Codable {
    init(from decoder: any Decoder) { precondition(!decoder.codingPath.isEmpty) }
}

private struct Invoices<State: Codable & Sendable, Extra: Codable & Sendable>: InMemoryStateMachine {
    struct Mark: ReplicatedCommand, Codable { var status: State, extra: Extra? }
    func apply(_ command: Mark, at id: LogID) -> Int { 0 }
}

private typealias First = Invoices<Status, Int>
private typealias Second = Invoices<Renumbered, Int>

/// The outline of a start. The build is always the same, as it is if only a shared library changes.
private func start<Machine: StateMachine>(
    _: Machine.Type, code: UInt64?, version: UInt32 = 0, after earlier: ReleaseOutline? = nil
) -> ReleaseOutline {
    ReleaseOutline(
        machine: Machine.self, initial: nil, version: version, build: "a",
        start: .init(code: code, earlier: earlier?.encoded))
}

private func withDyingCopies(_ work: () -> ReleaseOutline) throws -> ReleaseOutline {
    var outline: ReleaseOutline?
    #expect(Forks.count(killing: .max) { outline = work() } == 4, "it gives up once, not for each type")
    return try #require(outline)
}

extension ReleaseOutline {
    fileprivate func refuses(after earlier: ReleaseOutline) -> Bool {
        objections(to: earlier.encoded)?.contains(where: \.isDecisive) == true
    }
}

/// A process remembers its probes, so tests in which one must fail have a process of their own.
@Suite("What a start takes from the record of the last one")
struct RecordedShapesTests {
    @Test("The same code with the same types examines nothing")
    func unchanged() {
        // Each examination of this type reports a failure.
        typealias Machine = Invoices<Status, Unexaminable>
        let first = start(Machine.self, code: 1)
        let again = start(Machine.self, code: 1, after: first)
        #expect(first.probeFailures.count == 1 && again.probeFailures == [] && again.encoded == first.encoded)

        let updated = start(Machine.self, code: 2, after: first)
        #expect(updated.probeFailures.count == 1 && updated.isSame(as: first.encoded))
        #expect(start(Machine.self, code: nil, after: start(Machine.self, code: nil)).probeFailures.count == 1)
    }

    @Test("Other types are compared, whether they come from the same code, a library or code without an id")
    func changed() {
        let first = start(First.self, code: 1)
        #expect(start(Second.self, code: 1, version: 1, after: first).refuses(after: first))
        #expect(start(Second.self, code: 2, after: first).refuses(after: first))
        let nameless = start(First.self, code: nil)
        #expect(start(Second.self, code: nil, after: nameless).refuses(after: nameless))
    }

    @Test("Local types of one name are told apart")
    func localTypes() {
        func first() -> Any.Type {
            struct Job {}
            return Job.self
        }
        func second() -> Any.Type {
            struct Job {}
            return Job.self
        }
        #expect(ShapeOrigin.name(of: first()) != ShapeOrigin.name(of: second()))
    }

    @Test("Starts whose probes fail say so, and the first that works makes the comparison")
    func failedProbe() async {
        await #expect(processExitsWith: .success) {
            let first = start(First.self, code: 1)
            let blind = try withDyingCopies { start(Second.self, code: 2, version: 1, after: first) }
            #expect(blind.probeFailures.count == 1 && !blind.refuses(after: first))
            let again = try withDyingCopies { start(Second.self, code: 2, version: 1, after: blind) }
            #expect(again.encoded == blind.encoded && ReleaseOutline.hasDeferredChecks(again.encoded))
            #expect(start(Second.self, code: 2, version: 1, after: again).refuses(after: again))

            let corrected = start(First.self, code: 3, version: 1, after: again)
            #expect(!corrected.refuses(after: again) && !ReleaseOutline.hasDeferredChecks(corrected.encoded))
        }
    }

    @Test("After a first start whose probe fails, the next one records the types")
    func failedFirstProbe() async {
        await #expect(processExitsWith: .success) {
            let blind = try withDyingCopies { start(First.self, code: 1) }
            let next = start(First.self, code: 1, after: blind)
            #expect(next.probeFailures == [] && !next.refuses(after: blind))
            #expect(start(Second.self, code: 2, after: next).refuses(after: next))
        }
    }

    @Test("A type that traps keeps its record, until a change is accepted")
    func lastingFailure() {
        let first = start(Invoices<Status, Status>.self, code: 1)
        let trapping = start(Invoices<Status, Unexaminable>.self, code: 2, after: first)
        #expect(!trapping.refuses(after: first))
        #expect(start(Invoices<Status, Renumbered>.self, code: 3, after: trapping).refuses(after: trapping))

        let accepted = start(Invoices<Renumbered, Unexaminable>.self, code: 3, after: trapping)
        #expect(accepted.refuses(after: trapping))
        #expect(!start(Invoices<Renumbered, Unexaminable>.self, code: 4, after: accepted).refuses(after: accepted))
    }

    @Test("A release that comes back is not compared with the kept record of a later one")
    func rollback() async {
        await #expect(processExitsWith: .success) {
            let later = start(Second.self, code: 2, version: 1)
            let blind = try withDyingCopies { start(First.self, code: 1, after: later) }
            #expect(!start(First.self, code: 1, after: blind).refuses(after: blind))
        }
    }
}
