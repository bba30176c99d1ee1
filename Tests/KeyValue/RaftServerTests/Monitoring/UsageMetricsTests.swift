import Raft
import RaftEtcd
import RaftKeyValue
import TestSupport
import Testing

@testable import RaftProcess
@testable import RaftServer

@Suite("Metrics of keys, watches, memory and round trips")
struct UsageMetricsTests {
    @Test("Keys of any length, leases and watches are counted while they exist", .live, .timeLimit(.minutes(20)))
    func counts() async throws {
        let lab = try await EtcdLab()
        func counts() async throws -> [Int] {
            let usage: StateUsage = try await lab.answer { lab.store.look(.local, lab.caller, $0) { try $0.usage() } }
            return [usage.keyCount, usage.leaseCount]
        }
        let lease = try await lab.grant(seconds: 3600).id
        for length in [1, 1, 511, 512, 2000] {
            _ = try await lab.put(Array(repeating: 7, count: length)) { $0.lease = length > 1 ? lease : 0 }
        }
        #expect(try await counts() == [4, 1])
        let revision = try await lab.answer { lab.store.revokeLease(lease, for: lab.caller, answer: $0) }
        #expect(try await counts() == [1, 0])
        let (watch, seen) = lab.watch(EtcdWatchRequest(.single([7])))
        try await seen.wait { seen.begin != nil }
        #expect(lab.front.gauges == ["watches": 1, "revision": Double(revision)])
        watch.cancel()
        try await eventually("the watch is gone") { lab.front.gauges["watches"] == 0 }
        await lab.stop()
    }

    @Test("A round trip disappears with its member")
    func roundTrips() {
        let metrics = ServerMetrics()
        func lines() -> [Substring] { metrics.backend.text.split(separator: "\n").filter { $0.contains("{peer=") } }
        metrics.note(roundTrips: [(2, .milliseconds(250)), (3, nil)])
        #expect(lines() == [#"raft_peer_round_trip_seconds{peer="2"} 0.25"#])
        metrics.note(roundTrips: [(3, .seconds(1))])
        #expect(lines() == [#"raft_peer_round_trip_seconds{peer="3"} 1"#])
    }

    @Test("Memory is reported in bytes, and as no number if it is unknown")
    func memory() {
        let metrics = ServerMetrics()
        metrics.note(ResidentMemory(status: ["VmRSS:\t 9 kB", "RssAnon:\t    12 kB"]))
        #expect(metrics.backend.text.contains("raft_resident_memory_bytes{kind=\"anonymous\"} 12288\n"))
        #expect(metrics.backend.text.contains("raft_resident_memory_bytes{kind=\"file\"} NaN\n"))
    }
}
