import CoreMetrics
import Logging
import Raft
import RaftServer
import RaftStorage
import RaftTransport

// Uses every public symbol that RaftServer had in the released version. This code is compiled and never run.

func usesHistoryLimits(_ it: inout HistoryLimits) async throws {
    it.maximumRevisions = it.maximumRevisions as UInt64
    it.maximumBytes = it.maximumBytes as Int
    it.maximumAge = it.maximumAge as Duration?
    _ = HistoryLimits(maximumRevisions: given(UInt64.self), maximumBytes: given(Int.self))
    _ = HistoryLimits()
}

func usesKeyValueRecovery() async throws {
    try KeyValueRecovery.apply(
        given(OfflineRecovery.self), into: given(String.self),
        progress: given((@Sendable (OfflineRecovery.Progress) -> Void).self))
    try KeyValueRecovery.apply(given(OfflineRecovery.self), into: given(String.self))
    try KeyValueRecovery.apply(
        given(OfflineRestore.self), into: given(String.self),
        progress: given((@Sendable (OfflineRestore.Progress) -> Void).self))
    try KeyValueRecovery.apply(given(OfflineRestore.self), into: given(String.self))
}

func usesNodeService(_ it: inout NodeService) async throws {
    _ = it.port as Int
    _ = it.metricsPort as Int?
    _ = it.status as NodeStatus
    _ = try await NodeService.start(given(ServerConfiguration.self), logger: given(Logger.self))
    _ = await it.untilEnded()
    it.reloadCertificates(given(String.self))
    await it.stop()
}

func usesServerConfiguration(_ it: inout ServerConfiguration) async throws {
    it.id = it.id as NodeID
    it.cluster = it.cluster as String
    it.listen = it.listen as String
    it.metrics = it.metrics as String?
    it.advertise = it.advertise as String?
    it.data = it.data as String
    it.certificate = it.certificate as String
    it.key = it.key as String
    it.ca = it.ca as String
    it.crl = it.crl as String?
    it.revocation = it.revocation as RevocationPolicy
    it.acceptsTLS12 = it.acceptsTLS12 as Bool
    it.limits = it.limits as TransportLimits
    it.members = it.members as ClusterConfiguration?
    it.firstStart = it.firstStart as ServerConfiguration.FirstStart
    it.electionTimeout = it.electionTimeout as ClosedRange<Duration>
    it.heartbeatInterval = it.heartbeatInterval as Duration
    it.maximumClockDrift = it.maximumClockDrift as Int
    it.promotesLearners = it.promotesLearners as Bool
    it.steadyInterval = it.steadyInterval as Duration
    it.preferenceInterval = it.preferenceInterval as Duration
    it.maximumSnapshotBytesPerSecond = it.maximumSnapshotBytesPerSecond as Int?
    _ = ServerConfiguration.snapshotRates as ClosedRange<Int>
    it.maximumSnapshotBytes = it.maximumSnapshotBytes as Int
    it.maximumValueBytes = it.maximumValueBytes as Int
    it.maximumTransactionCount = it.maximumTransactionCount as Int
    it.maximumWatchCount = it.maximumWatchCount as Int
    it.history = it.history as HistoryLimits
    _ = ServerConfiguration.largestMaximumTransactionCount as Int
    _ = ServerConfiguration.maximumCommandBytes as Int
    _ = ServerConfiguration.largestMaximumValueBytes as Int
    _ = ServerConfiguration(
        id: given(NodeID.self), cluster: given(String.self), listen: given(String.self), data: given(String.self),
        certificate: given(String.self), key: given(String.self), ca: given(String.self))
}

func usesServerConfigurationFirstStart(_ it: inout ServerConfiguration.FirstStart) async throws {
    switch it {
    case .refuse: break
    case .bootstrap: break
    case .join: break
    }
}
