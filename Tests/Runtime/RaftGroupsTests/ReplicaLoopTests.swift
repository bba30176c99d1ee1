import Raft
import Testing

@testable import RaftGroups

@Suite("A replica's part of the host's loop")
struct ReplicaLoopTests {
    /// Returns the names that `work` notes on two replicas' loops, up to "end".
    private func order(
        _ work: @escaping @Sendable (ReplicaLoop, ReplicaLoop, _ note: @escaping @Sendable (String) -> Void) -> Void
    ) async -> [String] {
        let thread = ThreadLoop(name: "test")
        defer { thread.stop() }
        let grid = GridLoop(thread)
        let (names, noted) = AsyncStream.makeStream(of: String.self)
        thread.post(Block { work(ReplicaLoop(grid), ReplicaLoop(grid)) { noted.yield($0) } })
        return await names.prefix { $0 != "end" }.reduce(into: []) { $0.append($1) }
    }

    @Test("A replica's work keeps its order, and runs before that of the next replica")
    func together() async {
        let names = await order { first, second, note in
            first.post(
                Block {
                    note("a")
                    first.post(Block { note("c") })
                })
            second.post(Block { note("other") })
            first.post(Block { note("b") })
            second.post(Block { note("end") })
        }
        #expect(names == ["a", "b", "c", "other"])
    }

    @Test("Work from another thread arrives once, and in order")
    func arrivals() async {
        let other = ThreadLoop(name: "other")
        defer { other.stop() }
        let sent = (0..<1000).map(String.init)
        let names = await order { first, _, note in
            other.post(Block { for name in sent + ["end"] { first.post(Block { note(name) }) } })
        }
        #expect(names == sent)
    }

    @Test("A message runs its replica at once, unless earlier work of that replica waits")
    func atOnce() async {
        let names = await order { first, second, note in
            second.post(Block { note("earlier") })
            second.run { second.post(Block { note("later") }) }
            first.run { first.post(Block { note("at once") }) }
            first.post(Block { note("end") })
        }
        #expect(names == ["at once", "earlier", "later"])
    }

    @Test("A replica that always has more work lets the others run")
    func turns() async throws {
        let names = await order { first, second, note in
            @Sendable func repeatWork(_ left: Int) {
                note(left == 0 ? "end" : "busy")
                if left > 0 { first.post(Block { repeatWork(left - 1) }) }
            }
            repeatWork(100)
            second.post(Block { note("other") })
        }
        #expect(names.count == 101)
        #expect(try #require(names.firstIndex(of: "other")) < 10)
    }

    @Test("Work that waits when the host's loop ends, and later work, is told of the end")
    func ended() async {
        let thread = ThreadLoop(name: "test")
        let grid = GridLoop(thread)
        let replica = ReplicaLoop(grid)
        let (names, noted) = AsyncStream.makeStream(of: String.self)
        @Sendable func unit(_ name: String) -> AwaitedBlock {
            AwaitedBlock({ noted.yield("\(name) ran") }, ifEnded: { noted.yield(name) })
        }
        thread.post(
            Block {
                replica.post(unit("first"))
                replica.post(unit("second"))
                replica.after(.seconds(5), unit("timer"))
                replica.after(.seconds(3600), unit("distant timer"))
                grid.arrivals.syncBegins(writeCount: Arrivals.leastWriteCount)
                grid.arrivals.post(unit("held"), to: replica)
                thread.stop()
            })
        var told = names.makeAsyncIterator()
        var early: Set<String?> = []
        for _ in 0..<5 { early.insert(await told.next()) }
        #expect(early == ["first", "second", "timer", "distant timer", "held"])
        replica.post(unit("late"))
        #expect(await told.next() == "late")
    }
}
