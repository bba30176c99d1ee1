import Logging
import TestSupport
import Testing

@testable import Raft
@testable import RaftProcess

@Suite("The memory of a node")
struct MemoryMeterTests {
    @Test("A node warns once when a second copy of its state would hardly fit, and then has no room for many keys")
    func warning() {
        let residentBytes = Locked(100 << 20)
        var system = ProcessSystem()
        system.residentBytes = { residentBytes.withLock { $0 } }
        system.memoryLimit = { 512 << 20 }
        let lines = Locked<[String]>([])
        let meter = MemoryMeter(system, advice: .node, logger: Logger(label: "test") { _ in WarningLog(lines: lines) })
        #expect(meter.measure() == .enough)
        #expect(meter.hasRoom(besideKeyBytes: 90 << 20))
        residentBytes.withLock { $0 = 210 << 20 }
        #expect([meter.measure(), meter.measure()] == [.short, .short])
        #expect(lines.withLock { $0.map { $0.contains("this node uses 210 MiB, needs 420 MiB") } } == [true])
        #expect([1 << 20, 90 << 20].map(meter.hasRoom) == [true, false])
    }

    @Test("A node has the metrics of the alert on memory")
    func metrics() async throws {
        try await EmbeddedPair.run { pair in
            let store = try #require(pair.leader.server.shared.servedStore.withLock { $0 })
            try await eventually("the measurement") { store.gauges["host_memory_needed_bytes"] == Double(200 << 20) }
            #expect(store.gauges["host_memory_limit_bytes"] == Double(1 << 30))
            #expect(pair.leader.node.keyRoom.withLock { $0 is MemoryMeter })
        }
    }
}
