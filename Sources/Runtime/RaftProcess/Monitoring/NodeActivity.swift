internal import Raft
internal import RaftProtocol
internal import RaftStorage
internal import RaftTransport

/// Collects what a node reports about its work: see ``MemberStatus/Activity``.
final class NodeActivity: Sendable {
    /// The methods of etcd's clients that change keys or leases. Some transactions only read.
    private static let etcdWrites: Set<String> = [
        "etcdserverpb.KV/Put", "etcdserverpb.KV/DeleteRange", "etcdserverpb.KV/Txn", "etcdserverpb.KV/Compact",
        "etcdserverpb.Lease/LeaseGrant", "etcdserverpb.Lease/LeaseRevoke", "v3lockpb.Lock/Unlock",
        "v3electionpb.Election/Proclaim", "v3electionpb.Election/Resign",
    ]

    private static let etcdReads: Set<String> = [
        "etcdserverpb.KV/Range", "etcdserverpb.Lease/LeaseTimeToLive", "etcdserverpb.Lease/LeaseLeases",
        "etcdserverpb.KV/RangeStream", "v3electionpb.Election/Leader",
    ]
    /// Their duration says nothing about the node.
    private static let streams: Set<UInt16> = [
        ClientMethods.watch.id, ClientMethods.watchWithOptions.id, ClientMethods.awaitChange.id,
    ]

    private let start = ContinuousClock.now
    private let syncs = Locked(LatencyCounts())
    let stateSpace = Locked(MemberStatus.Space())
    let scrubber = Locked<Scrubber?>(nil)
    /// Nil unless the node is embedded in a program.
    let programCalls = Locked<ProgramCalls?>(nil)

    var gauges: [String: Double] {
        guard let counts = scrubber.withLock({ $0 })?.counts else { return [:] }
        return [
            "scrub_passes": counts.passCount, "scrub_bytes": counts.byteCount,
            "damage_found": counts.foundCount, "damage_repaired": counts.repairedCount,
        ].mapValues(Double.init)
    }

    /// Records the duration of a sync of the log. Can be called from any thread.
    func noteSync(_ time: Duration) { syncs.withLock { $0.record(time) } }

    /// Returns the real file system, with the durations of its syncs recorded here and in `metrics`.
    func fileSystem(alsoTelling metrics: ServerMetrics?) -> any StorageFileSystem {
        TimedFileSystem(POSIXFileSystem()) { [self] in
            noteSync($0)
            metrics?.noteSync($0)
        }
    }

    static func isWrite(_ method: Method) -> Bool {
        ClientMethods.canForward(method) || ClientMethods.proposesCommands(method)
            || method.name == ClientMethods.writeBatch.name || etcdWrites.contains(method.name)
            || method.name == ProgramCalls.write.name
    }

    /// Clients of etcd also ask for the members and their state, and wait for locks and elections. Like administrators'
    /// calls, these do not count.
    static func isRead(_ method: Method) -> Bool {
        if !method.name.hasPrefix("raft.") { return etcdReads.contains(method.name) }
        return method.purpose == .client && !isWrite(method) && !streams.contains(method.id)
    }

    func flushProgramCalls() { programCalls.withLock { $0 }?.flush() }

    func report(_ server: RPCServer) -> MemberStatus.Activity {
        flushProgramCalls()
        var activity = MemberStatus.Activity(uptime: ContinuousClock.now - start)
        let writes = server.calls(where: Self.isWrite)
        let reads = server.calls(where: Self.isRead)
        (activity.writeCount, activity.writes) = (writes.answeredCount, writes.latencies)
        (activity.readCount, activity.reads) = (reads.answeredCount, reads.latencies)
        activity.failureCount = writes.failureCount + reads.failureCount
        activity.syncs = syncs.withLock { $0 }
        activity.connectionCount = UInt64(server.connectionCount)
        activity.space = stateSpace.withLock { $0 }
        if let counts = scrubber.withLock({ $0 })?.counts {
            activity.scrubCount = UInt64(counts.passCount)
            activity.damageCount = UInt64(clamping: counts.foundCount - counts.repairedCount)
        }
        return activity
    }
}

extension MemberStatus.Activity {
    /// Adds the sizes of log and disk. May wait for the disk.
    mutating func measure(_ directory: DataDirectory) {
        logBytes = UInt64(clamping: (try? directory.logBytes()) ?? 0)
        let space = DiskSpace(of: directory.path)
        (diskBytes, freeDiskBytes) = (space?.byteCount ?? 0, space?.freeByteCount ?? 0)
    }
}
