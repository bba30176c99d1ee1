internal import CoreMetrics
internal import Raft
internal import RaftMetrics
internal import RaftProtocol
internal import RaftTransport

/// All metrics of a server: those of the node, its disk and its certificates, and those that its listeners record.
final class ServerMetrics: Sendable {
    let backend = PrometheusMetrics()
    /// Nil for a host of many groups.
    private let node: NodeMetrics?
    private let syncs: CoreMetrics.Timer
    private let logBytes, diskBytes, freeDiskBytes, connections, reloads, failedReloads, skippedLists, dropped: Meter
    private let backupInterval, backupAge, backupCount, backupFails: Meter
    private let requestMemory, answerMemory, memoryLimit: Meter
    private let start: Int64
    private let certificate: [(end: Meter, days: Meter, share: Meter)]

    /// - Parameter now: the wall clock, in seconds since 1970-01-01 UTC.
    init(ofNode: Bool = true, now: Int64 = TLSContext.now) {
        let backend = backend
        func meter(_ name: String, _ dimensions: [(String, String)] = []) -> Meter {
            Meter(label: "raft_" + name, dimensions: dimensions, factory: backend)
        }
        node = ofNode ? NodeMetrics(factory: backend) : nil
        syncs = Timer(label: "raft_log_sync_seconds", factory: backend)
        start = now
        meter("start_time_seconds").set(Double(now))
        logBytes = meter("log_bytes")
        diskBytes = meter("disk_bytes")
        freeDiskBytes = meter("disk_free_bytes")
        backupInterval = meter("backup_interval_seconds")
        backupAge = meter("backup_age_seconds")
        backupCount = meter("backups")
        backupFails = meter("backup_is_failing")
        connections = meter("connections")
        requestMemory = meter("client_memory_bytes", [("kind", "requests")])
        answerMemory = meter("client_memory_bytes", [("kind", "answers")])
        memoryLimit = meter("client_memory_limit_bytes")
        reloads = meter("certificate_reloads")
        failedReloads = meter("certificate_reload_failures")
        skippedLists = meter("certificate_skipped_lists")
        dropped = meter("certificate_dropped_connections")
        certificate = Validity.Kind.allCases.map(\.rawValue).map { kind in
            (
                meter("certificate_not_after_seconds", [("kind", kind)]),
                meter("certificate_days_left", [("kind", kind)]),
                meter("certificate_lifetime_left_ratio", [("kind", kind)])
            )
        }
    }

    /// Records the duration of a sync of the log. Can be called from any thread.
    func noteSync(_ time: Duration) {
        syncs.recordNanoseconds(time.wholeNanoseconds)
    }

    /// Records the state of the memory account for the next page.
    func noteMemory(_ use: (requestBytes: Int, answerBytes: Int, maximumBytes: Int)) {
        requestMemory.set(use.requestBytes)
        answerMemory.set(use.answerBytes)
        memoryLimit.set(use.maximumBytes)
    }

    func note(_ memory: ResidentMemory) {
        for (kind, count) in [("anonymous", memory.anonymous), ("file", memory.file)] {
            Meter(label: "raft_resident_memory_bytes", dimensions: [("kind", kind)], factory: backend)
                .set(count.map(Double.init) ?? .nan)
        }
    }

    /// Replaces the round trips, so that none remains of a member that is gone, or of an earlier leadership.
    func note(roundTrips: [(peer: NodeID, time: Duration?)]) {
        let label = "raft_peer_round_trip_seconds"
        backend.removeMeters(label: label)
        for case (let peer, let time?) in roundTrips {
            Meter(label: label, dimensions: [("peer", "\(peer)")], factory: backend).set(time / .seconds(1))
        }
    }

    /// Replaces the links, so that none remains of a member that is gone.
    func note(_ links: MemberLinks) {
        let label = "raft_link_is_broken"
        backend.removeMeters(label: label)
        for peer in links.reached + links.unreached {
            Meter(label: label, dimensions: [("peer", "\(peer)")], factory: backend)
                .set(links.unreached.contains(peer) ? 1 : 0)
        }
    }

    /// Records the state machine's own figures for the next page.
    func note(_ gauges: [String: Double]) {
        for (name, value) in gauges { Meter(label: "raft_" + name, factory: backend).set(value) }
    }

    /// Updates all metrics, and returns them as text.
    ///
    /// - Parameters:
    ///   - logBytes: the size of the log's files; nil if it cannot be determined.
    ///   - disk: the file system with the data directory; nil if it is unknown.
    ///   - backups: nil if this node makes no regular backups.
    ///   - now: the wall clock, in seconds since 1970-01-01 UTC.
    func page(
        _ status: NodeStatus?, _ tls: TLSStatus, connectionCount: Int, logBytes: Int?, disk: DiskSpace? = nil,
        backups: MemberStatus.Backups? = nil, now: Int64
    ) -> String {
        if let status {
            node?.report(status)
            note(roundTrips: status.peers.filter(\.isReachable).map { ($0.id, $0.roundTrip) })
        }
        note(ResidentMemory())
        self.logBytes.set(logBytes.map(Double.init) ?? .nan)
        diskBytes.set(disk.map { Double($0.byteCount) } ?? .nan)
        freeDiskBytes.set(disk.map { Double($0.freeByteCount) } ?? .nan)
        report(backups, now)
        connections.set(connectionCount)
        reloads.set(tls.reloadCount)
        failedReloads.set(tls.failureCount)
        skippedLists.set(tls.skippedListCount)
        dropped.set(tls.droppedCount)
        for (meters, kind) in zip(certificate, Validity.Kind.allCases) {
            let end = tls.end(of: kind)
            meters.share.set(tls.shareLeft(of: kind, now: now) ?? .nan)
            meters.end.set(end.map(Double.init) ?? .nan)
            meters.days.set(end.map { Double(TLSStatus.days(until: $0, from: now)) } ?? .nan)
        }
        return backend.text
    }

    /// Each page has a new backend for these, so that removed users and limits disappear.
    static func text(_ access: any AccessSource) -> String {
        let backend = PrometheusMetrics()
        access.record(in: backend)
        return backend.text
    }

    private func report(_ backups: MemberStatus.Backups?, _ now: Int64) {
        backupInterval.set(backups.map { $0.interval / .seconds(1) } ?? .nan)
        // Before the first backup, the age is that of the process, so that an alert also notices backups that never begin.
        backupAge.set(backups.map { $0.newest.map { $0.age / .seconds(1) } ?? Double(max(now - start, 0)) } ?? .nan)
        backupCount.set(backups.map { Double($0.count) } ?? .nan)
        backupFails.set(backups.map { $0.problem == nil ? 0 : 1 } ?? .nan)
    }
}
