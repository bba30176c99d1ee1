import RaftPlatform
import TestSupport
import Testing

@testable import Raft

@Suite("A loop that runs on its own thread", .timeLimit(.minutes(20)))
struct ThreadLoopTests {
    @Test("Posted work runs in order on the loop's thread")
    func order() async {
        let loop = ThreadLoop(name: "test")
        let seen = Locked<[Int]>([])
        let latch = Latch(100)
        for number in 0..<100 {
            loop.post(
                Block {
                    loop.checkIsolated()
                    seen.withLock { $0.append(number) }
                    latch.countDown()
                })
        }
        await latch.wait()
        #expect(seen.withLock { $0 } == Array(0..<100))
        #expect(loop.isIsolatingCurrentContext() == false)
        loop.stop()
    }

    @Test("The thread has the loop's name, cut to what the system stores")
    func name() async {
        let loop = ThreadLoop(name: "raft-certificates")
        let seen = Locked("")
        let latch = Latch(1)
        loop.post(
            Block {
                var name = [CChar](repeating: 0, count: 64)
                #if os(Linux)
                    if let file = fopen("/proc/thread-self/comm", "r") {
                        fgets(&name, 64, file)
                        fclose(file)
                    }
                #else
                    pthread_getname_np(pthread_self(), &name, 64)
                #endif
                seen.withLock { $0 = String(decoding: name.prefix { $0 > 31 }.map(UInt8.init), as: UTF8.self) }
                latch.countDown()
            })
        await latch.wait()
        loop.stop()
        #expect(seen.withLock { $0.prefix(15) == "raft-certificat" } == raft_has(RAFT_THREAD_NAMES))
    }

    private static var niceness: Int32 {
        #if os(Linux)
            getpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0)
        #else
            qos_class_self() == QOS_CLASS_UTILITY ? 10 : 0
        #endif
    }

    @Test("A background loop has a lower priority, and the thread that creates it keeps its own")
    func background() async {
        let own = Self.niceness
        let seen = Locked<[Int32]>([])
        let latch = Latch(2)
        for isBackground in [true, false] {
            let loop = ThreadLoop(name: "test", isBackground: isBackground)
            loop.post(
                Block {
                    seen.withLock { $0.append(Self.niceness) }
                    loop.stop()
                    latch.countDown()
                })
        }
        await latch.wait()
        #expect(seen.withLock { $0.sorted() } == [own, raft_has(RAFT_THREAD_PRIORITIES) ? min(own + 10, 19) : own])
        #expect(Self.niceness == own)
    }

    @Test("Timers run in the order they are due, and never early")
    func timers() async {
        let loop = ThreadLoop(name: "test")
        let seen = Locked<[(due: Instant, isEarly: Bool)]>([])
        let delays: [Int64] = [30, 5, 20, 4, 0, 25, 10, 15, 21]
        let latch = Latch(delays.count)
        // All timers are set in one block on the loop itself, so that none can run in between.
        loop.post(
            Block {
                for delay in delays {
                    let due = loop.now + .ms(delay)
                    loop.after(
                        .ms(delay),
                        Block {
                            seen.withLock { $0.append((due, loop.now < due)) }
                            latch.countDown()
                        })
                }
            })
        await latch.wait()
        let dues = seen.withLock { $0.map(\.due) }
        #expect(dues == dues.sorted() && dues.count == delays.count)
        #expect(seen.withLock { !$0.contains { $0.isEarly } })
        loop.stop()
    }

    @Test("Work posted from many threads runs once, in the order of each thread")
    func manyThreads() async {
        let loop = ThreadLoop(name: "test")
        let seen = Locked<[Int]>([])
        let latch = Latch(4 * 1000)
        let posters = (0..<4).map { ThreadLoop(name: "poster-\($0)") }
        for (number, poster) in posters.enumerated() {
            poster.post(
                Block {
                    for message in 0..<1000 {
                        let unit = Block {
                            seen.withLock { $0.append(number * 10_000 + message) }
                            latch.countDown()
                        }
                        if message.isMultiple(of: 10) { loop.after(.zero, unit) } else { loop.post(unit) }
                    }
                })
        }
        await latch.wait()
        let all = seen.withLock { $0 }
        #expect(Set(all).count == 4000)
        for number in 0..<4 {
            let posted = all.filter { $0 / 10_000 == number }.map { $0 % 10_000 }.filter { !$0.isMultiple(of: 10) }
            #expect(posted == (0..<1000).filter { !$0.isMultiple(of: 10) })
        }
        for loop in posters + [loop] { loop.stop() }
    }

    @Test("An actor runs on the loop, and its job can end and release the loop")
    func actor() async {
        actor Resident {
            let loop: ThreadLoop
            init(on loop: ThreadLoop) { self.loop = loop }
            nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

            func stop() -> Bool? {
                loop.stop()
                return loop.isIsolatingCurrentContext()
            }
        }
        weak var released: ThreadLoop?
        do {
            let loop = ThreadLoop(name: "test")
            released = loop
            #expect(await Resident(on: loop).stop() == true)
        }
        while released != nil { await Task.yield() }
    }

    @Test("A stopped loop releases whatever is posted to it", .timeLimit(.minutes(20)))
    func afterStop() async {
        let loop = ThreadLoop(name: "test")
        loop.stop()
        weak var posted: Block?
        weak var timed: Block?
        do {
            let unit = Block {}
            loop.post(unit)
            posted = unit
            let timer = Block {}
            loop.after(.seconds(60), timer)
            timed = timer
        }
        // The thread may still be ending.
        while posted != nil || timed != nil { await Task.yield() }
        loop.stop()
    }
}
