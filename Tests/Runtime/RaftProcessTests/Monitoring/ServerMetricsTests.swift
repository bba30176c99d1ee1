import CoreMetrics
import RaftProtocol
import Testing

@testable import Raft
@testable import RaftProcess
@testable import RaftTransport

@Suite("Metrics in the text format")
struct ServerMetricsTests {
    @Test("Counters, gauges and histograms are written in the Prometheus format, ordered by name")
    func format() {
        let backend = PrometheusMetrics()
        Counter(label: "b", dimensions: [("z", "1"), ("a", "2")], factory: backend).increment(by: 3)
        // The same name and labels mean the same counter.
        Counter(label: "b", dimensions: [("a", "2"), ("z", "1")], factory: backend).increment()
        Meter(label: "a.b-c", factory: backend).set(2.5)
        Meter(label: "nothing", factory: backend).set(Double.nan)
        Meter(label: "big", factory: backend).set(UInt64(1) << 53)
        Gauge(label: "9lives", dimensions: [("text", "back\\slash \"quoted\"\nnext")], factory: backend).record(1)
        #expect(
            backend.text == """
                # TYPE _9lives gauge
                _9lives{text="back\\\\slash \\"quoted\\"\\nnext"} 1
                # TYPE a_b_c gauge
                a_b_c 2.5
                # TYPE b_total counter
                b_total{a="2",z="1"} 4
                # TYPE big gauge
                big 9007199254740992
                # TYPE nothing gauge
                nothing NaN

                """)
    }

    @Test("Each bucket of a timer counts all durations up to its limit in seconds, and the last one counts all")
    func timers() {
        let backend = PrometheusMetrics()
        let timer = CoreMetrics.Timer(label: "t", dimensions: [("d", "x")], factory: backend)
        for nanoseconds in [100_000, 100_001, 1_000_000_000, 11_000_000_000] as [Int64] {
            timer.recordNanoseconds(nanoseconds)
        }
        let lines = backend.text.split(separator: "\n")
        #expect(lines.first == "# TYPE t histogram")
        #expect(lines.contains("t_bucket{d=\"x\",le=\"0.0001\"} 1"))
        #expect(lines.contains("t_bucket{d=\"x\",le=\"0.00025\"} 2"))
        #expect(lines.contains("t_bucket{d=\"x\",le=\"1\"} 3"))
        #expect(lines.contains("t_bucket{d=\"x\",le=\"10\"} 3"))
        #expect(lines.contains("t_bucket{d=\"x\",le=\"+Inf\"} 4"))
        #expect(lines.contains("t_count{d=\"x\"} 4"))
        #expect(lines.contains { $0.hasPrefix("t_sum{d=\"x\"} 12.0002") })
    }

    @Test("The page shows the node, its disk, its connections and the time left for its certificates")
    func page() throws {
        let metrics = ServerMetrics()
        metrics.noteSync(.milliseconds(3))
        var status = NodeStatus(notStarted: 1, cluster: "test")
        status.currentTerm = 5
        let tls = TLSStatus(
            principal: try Principal(cluster: "test", node: 1), notBefore: 0, notAfter: 10 * 86_400 + 5,
            authorityNotAfter: 100 * 86_400, listNextUpdate: nil, revokedCount: 0, reloadCount: 2, failureCount: 1,
            lastFailure: nil, droppedCount: 3, ownRevocation: nil)
        let backups = MemberStatus.Backups(
            interval: .seconds(3600), count: 3, newest: .init(index: 7, age: .seconds(60)), isWriting: false,
            problem: "the folder is full")
        let page = metrics.page(
            status, tls, connectionCount: 7, logBytes: 4096, disk: DiskSpace(byteCount: 100, freeByteCount: 40),
            backups: backups, now: 86_400)
        let lines = page.split(separator: "\n")
        for line in [
            "raft_term 5", "raft_role{role=\"stopped\"} 1", "raft_log_bytes 4096", "raft_connections 7",
            "raft_certificate_days_left{kind=\"node\"} 9", "raft_certificate_days_left{kind=\"authority\"} 99",
            "raft_certificate_days_left{kind=\"revocation-list\"} NaN",
            "raft_certificate_not_after_seconds{kind=\"node\"} 864005", "raft_certificate_reloads 2",
            "raft_certificate_reload_failures 1", "raft_certificate_dropped_connections 3",
            "raft_log_sync_seconds_bucket{le=\"0.0025\"} 0", "raft_log_sync_seconds_bucket{le=\"0.005\"} 1",
            "raft_log_sync_seconds_count 1", "raft_disk_bytes 100", "raft_disk_free_bytes 40", "raft_backups 3",
            "raft_backup_interval_seconds 3600", "raft_backup_age_seconds 60", "raft_backup_is_failing 1",
        ] { #expect(lines.contains { $0 == line }, "\(line)") }
        for (before, line) in zip([""] + lines, lines) where line.hasPrefix("# TYPE ") {
            #expect(before.hasPrefix("# HELP \(line.split(separator: " ")[2]) "), "\(line)")
        }
        // Every other line is a value with its name.
        for line in lines where !line.hasPrefix("# TYPE raft_") && !line.hasPrefix("# HELP raft_") {
            #expect(line.wholeMatch(of: /raft_[a-z_]+(\{.*\})? (NaN|[0-9.e+-]+)/) != nil, "\(line)")
        }
    }

    @Test("Before the first regular backup its age is that of the process, and without backups it is no number")
    func backups() throws {
        let metrics = ServerMetrics(now: 1000)
        let status = NodeStatus(notStarted: 1, cluster: "test")
        let tls = TLSStatus(
            principal: try Principal(cluster: "test", node: 1), notBefore: 0, notAfter: 0, authorityNotAfter: 0,
            listNextUpdate: nil, revokedCount: 0, reloadCount: 0, failureCount: 0, lastFailure: nil, droppedCount: 0,
            ownRevocation: nil)
        func page(_ backups: MemberStatus.Backups?) -> String {
            metrics.page(status, tls, connectionCount: 0, logBytes: nil, backups: backups, now: 1500)
        }
        #expect(page(nil).contains("raft_backup_age_seconds NaN\n"))
        let none = MemberStatus.Backups(
            interval: .seconds(60), count: 0, newest: nil, isWriting: false, problem: nil)
        #expect(page(none).contains("raft_backup_age_seconds 500\n"))
        #expect(page(none).contains("raft_start_time_seconds 1000\n"))
    }
}
