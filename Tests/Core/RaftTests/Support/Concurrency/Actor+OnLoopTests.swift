import TestSupport
import Testing

@testable import Raft

@Suite("Synchronous calls between actors of one loop")
struct ActorOnLoopTests {
    private actor Counter {
        nonisolated let unownedExecutor: UnownedSerialExecutor
        private let loop: any Loop
        private var count = 0
        init(_ loop: any Loop) {
            self.loop = loop
            unownedExecutor = loop.asUnownedSerialExecutor()
        }
        func add(_ number: Int) throws(RaftError) -> Int {
            guard number > 0 else { throw RaftError(.storage, "\(number) is not above zero") }
            count += number
            return count
        }
    }

    @Test("A call on the actor's own loop runs synchronously and returns or throws its result")
    func atOnce() throws {
        let counter = Counter(ManualLoop())
        #expect(try counter.onLoop { try $0.add(2) } == 2)
        #expect(try counter.onLoop { try $0.add(3) } == 5)
        #expect(throws: RaftError(.storage, "-1 is not above zero")) { try counter.onLoop { try $0.add(-1) } }
    }

    @Test("A call can change a value of its caller in place")
    func inPlace() {
        var sums: [Int?] = []
        let count = Counter(ManualLoop()).onLoop(&sums, 2) { counter, sums, number in
            sums.append(try? counter.add(number))
            return sums.count
        }
        #expect(sums == [2] && count == 1)
    }

    @Test("An activation on another thread stops every build")
    func activationElsewhere() async throws {
        let hasTrapped = try await endsInTrap { ThreadLoop(name: "test").checkActivation() }
        #expect(hasTrapped)
    }

    @Test("A program's own loop that does not know its thread may activate actors")
    func unknownThread() async throws {
        final class PlainLoop: Loop {
            let now = Instant.zero
            func post(_ unit: any Activated) {}
            func after(_ delay: Duration, _ unit: any Activated) {}
            func enqueue(_ job: consuming ExecutorJob) {}
        }
        let hasTrapped = try await endsInTrap { PlainLoop().checkActivation() }
        #expect(!hasTrapped)
    }

    #if DEBUG
        @Test("A call from another thread stops a debug build")
        func elsewhere() async throws {
            let hasTrapped = try await endsInTrap {
                _ = try? Counter(ThreadLoop(name: "test")).onLoop { try $0.add(1) }
            }
            #expect(hasTrapped)
        }
    #endif
}
