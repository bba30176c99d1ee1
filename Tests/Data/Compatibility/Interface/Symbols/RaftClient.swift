import NIOCore
import Raft
import RaftClient
import RaftTransport

// Uses every public symbol that RaftClient had in the released version. This code is compiled and never run.

func usesKeyValueClient(_ it: inout KeyValueClient) async throws {
    _ = try await it.reloadCertificates(of: given(String.self), timeout: given(Duration?.self))
    _ = try await it.reloadCertificates(of: given(String.self))
    it.put(
        given([UInt8].self), given([UInt8].self), timeout: given(Duration?.self),
        completion: given((@Sendable (Result<PutResult, RaftClientError>) -> Void).self))
    it.put(
        given([UInt8].self), given([UInt8].self),
        completion: given((@Sendable (Result<PutResult, RaftClientError>) -> Void).self))
    it.compareAndSwap(
        given([UInt8].self), expecting: given(KeyExpectation.self), given([UInt8].self), timeout: given(Duration?.self),
        completion: given((@Sendable (Result<SwapResult, RaftClientError>) -> Void).self))
    it.compareAndSwap(
        given([UInt8].self), expecting: given(KeyExpectation.self), given([UInt8].self),
        completion: given((@Sendable (Result<SwapResult, RaftClientError>) -> Void).self))
    it.get(
        given([UInt8].self), given(Consistency.self), timeout: given(Duration?.self),
        completion: given((@Sendable (Result<KeyValue?, RaftClientError>) -> Void).self))
    it.get(given([UInt8].self), completion: given((@Sendable (Result<KeyValue?, RaftClientError>) -> Void).self))
    _ = try await it.grantLease(for: given(Duration.self), timeout: given(Duration?.self))
    _ = try await it.grantLease(for: given(Duration.self))
    _ = try await it.keepLeaseAlive(given(UInt64.self), timeout: given(Duration?.self))
    _ = try await it.keepLeaseAlive(given(UInt64.self))
    _ = try await it.revokeLease(given(UInt64.self), timeout: given(Duration?.self))
    _ = try await it.revokeLease(given(UInt64.self))
    _ = try await it.leases(timeout: given(Duration?.self))
    _ = try await it.leases()
    _ = try await it.put(
        given([UInt8].self), given([UInt8].self), lease: given(UInt64.self), timeout: given(Duration?.self))
    _ = try await it.put(given([UInt8].self), given([UInt8].self), lease: given(UInt64.self))
    try await it.keepSessionsAlive(timeout: given(Duration?.self))
    try await it.keepSessionsAlive()
    _ = try await it.listSessions(of: given(String.self), timeout: given(Duration?.self))
    _ = try await it.listSessions(of: given(String.self))
    _ = try await it.txn(given(KeyValueTransaction.self), timeout: given(Duration?.self))
    _ = try await it.txn(given(KeyValueTransaction.self))
    _ = try await it.exchange(
        given([UInt8].self), given([UInt8].self), lease: given(UInt64?.self), timeout: given(Duration?.self))
    _ = try await it.exchange(given([UInt8].self), given([UInt8].self))
    _ = try await it.delete(given(KeyRange.self), returningPrevious: given(Bool.self), timeout: given(Duration?.self))
    _ = try await it.delete(given(KeyRange.self))
    _ = it.endpoints as [String]
    _ = KeyValueClient(
        endpoints: given([String].self), tls: given(TLSContext.self), group: given((any EventLoopGroup).self),
        options: given(KeyValueClient.Options.self))
    _ = KeyValueClient(
        endpoints: given([String].self), tls: given(TLSContext.self), group: given((any EventLoopGroup).self))
    await it.close()
    _ = try await it.put(given([UInt8].self), given([UInt8].self), timeout: given(Duration?.self))
    _ = try await it.put(given([UInt8].self), given([UInt8].self))
    _ = try await it.delete(given([UInt8].self), timeout: given(Duration?.self))
    _ = try await it.delete(given([UInt8].self))
    _ = try await it.compareAndSwap(
        given([UInt8].self), expecting: given(KeyExpectation.self), given([UInt8].self), timeout: given(Duration?.self))
    _ = try await it.compareAndSwap(given([UInt8].self), expecting: given(KeyExpectation.self), given([UInt8].self))
    _ = try await it.get(given([UInt8].self), given(Consistency.self), timeout: given(Duration?.self))
    _ = try await it.get(given([UInt8].self))
    _ = try await it.range(
        from: given([UInt8].self), upTo: given([UInt8]?.self), limit: given(Int?.self), given(Consistency.self),
        timeout: given(Duration?.self))
    _ = try await it.range()
    _ = try await it.status(of: given(String.self), timeout: given(Duration?.self))
    _ = try await it.status(of: given(String.self))
    _ = try await it.triggerSnapshot(of: given(String.self), timeout: given(Duration?.self))
    _ = try await it.triggerSnapshot(of: given(String.self))
    _ = try await it.pushSnapshot(to: given(NodeID?.self), timeout: given(Duration?.self))
    _ = try await it.pushSnapshot()
    _ = try await it.readSnapshot(
        given(SnapshotID.self), at: given(UInt64.self), of: given(String.self), timeout: given(Duration?.self))
    _ = try await it.readSnapshot(given(SnapshotID.self), at: given(UInt64.self), of: given(String.self))
    try await it.changeMembership(
        given(MembershipRequest.self), waiting: given(Bool.self), ifUnchangedSince: given(LogID?.self),
        timeout: given(Duration?.self))
    try await it.changeMembership(given(MembershipRequest.self))
    try await it.transferLeadership(to: given(NodeID?.self), timeout: given(Duration?.self))
    try await it.transferLeadership()
    _ = it.watch(given(KeyRange.self), from: given(UInt64?.self))
    _ = it.watch()
    _ = it.watch(given(KeyRange.self), after: given(ChangePosition.self))
    _ = it.watch(after: given(ChangePosition.self))
    _ = try await it.compact(through: given(UInt64.self), timeout: given(Duration?.self))
    _ = try await it.compact(through: given(UInt64.self))
}

func usesKeyValueClientOptions(_ it: inout KeyValueClient.Options) async throws {
    it.timeout = it.timeout as Duration
    it.connectTimeout = it.connectTimeout as Duration
    it.readAttemptTimeout = it.readAttemptTimeout as Duration
    it.minimumPause = it.minimumPause as Duration
    it.maximumPause = it.maximumPause as Duration
    it.usesSessions = it.usesSessions as Bool
    it.spreadsReads = it.spreadsReads as Bool
    it.forwardsWrites = it.forwardsWrites as Bool
    _ = KeyValueClient.Options()
}

func usesPutResult(_ it: inout PutResult) async throws {
    _ = it.revision as UInt64
    _ = it.previousRevision as UInt64?
    _ = PutResult(revision: given(UInt64.self), previousRevision: given(UInt64?.self))
}

func usesDeleteResult(_ it: inout DeleteResult) async throws {
    _ = it.revision as UInt64?
    _ = it.previousRevision as UInt64?
    _ = DeleteResult(revision: given(UInt64?.self), previousRevision: given(UInt64?.self))
}

func usesSwapResult(_ it: inout SwapResult) async throws {
    _ = it.revision as UInt64?
    _ = it.previousRevision as UInt64?
    _ = it.isSwapped as Bool
    _ = SwapResult(revision: given(UInt64?.self), previousRevision: given(UInt64?.self))
}

func usesKeyExpectation(_ it: inout KeyExpectation) async throws {
    switch it {
    case .value: break
    case .revision: break
    case .absent: break
    }
    _ = KeyExpectation.value(given([UInt8].self))
    _ = KeyExpectation.revision(given(UInt64.self))
}

func usesConsistency(_ it: inout Consistency) async throws {
    switch it {
    case .linearizable: break
    case .lease: break
    case .noOlderThan: break
    case .atLeast: break
    case .local: break
    }
    _ = Consistency.noOlderThan(given(Duration.self))
    _ = Consistency.atLeast(revision: given(UInt64.self))
}

func usesRangeDeletion(_ it: inout RangeDeletion) async throws {
    _ = it.revision as UInt64?
    _ = it.count as UInt64
    _ = it.previous as [KeyValue]
    _ = RangeDeletion(revision: given(UInt64?.self), count: given(UInt64.self), previous: given([KeyValue].self))
}

func usesWatchEvent(_ it: inout WatchEvent) async throws {
    switch it {
    case .change: break
    case .progress: break
    }
    _ = WatchEvent.change(given(KeyChange.self))
    _ = WatchEvent.progress(revision: given(UInt64.self))
}

func usesKeyWatch(_ it: inout KeyWatch) async throws {
    _ = it.makeAsyncIterator()
}

func usesKeyWatchIterator(_ it: inout KeyWatch.Iterator) async throws {
    _ = try await it.next()
}

func usesMemberStatus(_ it: inout MemberStatus) async throws {
    it.id = it.id as NodeID
    it.cluster = it.cluster as String
    it.role = it.role as String
    it.term = it.term as Term
    it.leader = it.leader as LeaderHint?
    it.last = it.last as LogID
    it.commit = it.commit as LogIndex
    it.applied = it.applied as LogIndex
    it.snapshot = it.snapshot as LogIndex
    it.members = it.members as [MemberStatus.Member]
    it.configuration = it.configuration as LogID
    it.isJoint = it.isJoint as Bool
    it.isRemoved = it.isRemoved as Bool
    it.peers = it.peers as [MemberStatus.Peer]
    it.failureTolerance = it.failureTolerance as Int?
    it.transfer = it.transfer as MemberStatus.Transfer?
    it.logShortage = it.logShortage as String?
    it.stopReason = it.stopReason as String?
    it.certificates = it.certificates as MemberStatus.Certificates?
    _ = MemberStatus(
        id: given(NodeID.self), cluster: given(String.self), role: given(String.self), term: given(Term.self),
        leader: given(LeaderHint?.self), last: given(LogID.self), commit: given(LogIndex.self),
        applied: given(LogIndex.self), snapshot: given(LogIndex.self), members: given([MemberStatus.Member].self),
        configuration: given(LogID.self), isJoint: given(Bool.self), isRemoved: given(Bool.self),
        peers: given([MemberStatus.Peer].self), failureTolerance: given(Int?.self),
        transfer: given(MemberStatus.Transfer?.self), logShortage: given(String?.self), stopReason: given(String?.self),
        certificates: given(MemberStatus.Certificates?.self))
    _ = MemberStatus(
        id: given(NodeID.self), cluster: given(String.self), role: given(String.self), term: given(Term.self),
        leader: given(LeaderHint?.self), last: given(LogID.self), commit: given(LogIndex.self),
        applied: given(LogIndex.self), snapshot: given(LogIndex.self), members: given([MemberStatus.Member].self),
        peers: given([MemberStatus.Peer].self), stopReason: given(String?.self))
}

func usesMemberStatusMember(_ it: inout MemberStatus.Member) async throws {
    _ = it.id as NodeID
    _ = it.address as String
    _ = it.isVoter as Bool
    _ = it.incarnation as Incarnation?
    _ = it.preference as LeadershipPreference
    _ = it.isPromotedWhenReady as Bool
    _ = MemberStatus.Member(
        id: given(NodeID.self), address: given(String.self), isVoter: given(Bool.self),
        incarnation: given(Incarnation?.self), preference: given(LeadershipPreference.self),
        isPromotedWhenReady: given(Bool.self))
    _ = MemberStatus.Member(id: given(NodeID.self), address: given(String.self), isVoter: given(Bool.self))
}

func usesMemberStatusPeer(_ it: inout MemberStatus.Peer) async throws {
    _ = it.id as NodeID
    _ = it.matchIndex as LogIndex
    _ = it.isReachable as Bool
    _ = it.heardBefore as Duration
    _ = it.steadyFor as Duration?
    _ = MemberStatus.Peer(
        id: given(NodeID.self), matchIndex: given(LogIndex.self), isReachable: given(Bool.self),
        heardBefore: given(Duration.self), steadyFor: given(Duration?.self))
    _ = MemberStatus.Peer(id: given(NodeID.self), matchIndex: given(LogIndex.self), isReachable: given(Bool.self))
}

func usesMemberStatusTransfer(_ it: inout MemberStatus.Transfer) async throws {
    _ = it.target as NodeID
    _ = it.isTold as Bool
    _ = it.lag as UInt64
    _ = MemberStatus.Transfer(target: given(NodeID.self), isTold: given(Bool.self), lag: given(UInt64.self))
}

func usesMemberStatusCertificates(_ it: inout MemberStatus.Certificates) async throws {
    it.identity = it.identity as String
    it.notAfter = it.notAfter as Int64
    it.daysLeft = it.daysLeft as Int
    it.authorityNotAfter = it.authorityNotAfter as Int64
    it.listNextUpdate = it.listNextUpdate as Int64?
    it.revokedCount = it.revokedCount as UInt64
    it.reloadCount = it.reloadCount as UInt64
    it.failureCount = it.failureCount as UInt64
    it.droppedCount = it.droppedCount as UInt64
    it.problem = it.problem as String?
    _ = MemberStatus.Certificates(
        identity: given(String.self), notAfter: given(Int64.self), daysLeft: given(Int.self),
        authorityNotAfter: given(Int64.self), listNextUpdate: given(Int64?.self), revokedCount: given(UInt64.self),
        reloadCount: given(UInt64.self), failureCount: given(UInt64.self), droppedCount: given(UInt64.self),
        problem: given(String?.self))
    _ = MemberStatus.Certificates(
        identity: given(String.self), notAfter: given(Int64.self), daysLeft: given(Int.self),
        authorityNotAfter: given(Int64.self))
}

func usesRaftClientError(_ it: inout RaftClientError) async throws {
    _ = it.code as RaftClientError.Code
    _ = it.message as String
    _ = it.outcome as RaftClientError.Outcome
    _ = RaftClientError(given(RaftClientError.Code.self), given(String.self))
    _ = it.description as String
}

func usesRaftClientErrorCode(_ it: inout RaftClientError.Code) async throws {
    _ = it.description as String
    _ = RaftClientError.Code.refused as RaftClientError.Code
    _ = RaftClientError.Code.unavailable as RaftClientError.Code
    _ = RaftClientError.Code.outcomeUnknown as RaftClientError.Code
    _ = RaftClientError.Code.compacted as RaftClientError.Code
    _ = RaftClientError.Code.notAuthorized as RaftClientError.Code
    _ = RaftClientError.Code.cancelled as RaftClientError.Code
}

func usesRaftClientErrorOutcome(_ it: inout RaftClientError.Outcome) async throws {
    switch it {
    case .nothingHappened: break
    case .unknown: break
    }
}

func usesSessionList(_ it: inout SessionList) async throws {
    it.sessions = it.sessions as [SessionSummary]
    it.applied = it.applied as LogIndex
    it.repeatedCount = it.repeatedCount as Int
    it.refusedCount = it.refusedCount as Int
    it.expiredCount = it.expiredCount as Int
    _ = SessionList(
        sessions: given([SessionSummary].self), applied: given(LogIndex.self), repeatedCount: given(Int.self),
        refusedCount: given(Int.self), expiredCount: given(Int.self))
}

func usesSnapshotDownload(_ it: inout SnapshotDownload) async throws {
    _ = it.endpoint as String
    _ = it.id as SnapshotID
    _ = SnapshotDownload(
        given(KeyValueClient.self), of: given(String.self), given(SnapshotID.self), timeout: given(Duration?.self))
    _ = SnapshotDownload(given(KeyValueClient.self), of: given(String.self), given(SnapshotID.self))
    _ = try await it.next()
}

func usesSnapshotSummary(_ it: inout SnapshotSummary) async throws {
    _ = it.id as SnapshotID
    _ = it.last as LogID
    _ = it.byteCount as UInt64
    _ = SnapshotSummary(id: given(SnapshotID.self), last: given(LogID.self), byteCount: given(UInt64.self))
}

func usesSnapshotPiece(_ it: inout SnapshotPiece) async throws {
    _ = it.manifest as SnapshotManifest
    _ = it.offset as UInt64
    _ = it.bytes as [UInt8]
    _ = SnapshotPiece(manifest: given(SnapshotManifest.self), offset: given(UInt64.self), bytes: given([UInt8].self))
    _ = it.end as UInt64
}
