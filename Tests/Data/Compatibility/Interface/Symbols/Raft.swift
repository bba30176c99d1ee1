import Logging
import Raft

// Uses every public symbol that Raft had in the released version. This code is compiled and never run.

@available(*, deprecated)
func usesLock<Value>(_: Value.Type) async throws {
    _ = Lock<Value>(given(Value.self))
}

@available(*, deprecated)
func usesLockWithLock<Value, Result, Failure>(_ it: inout Lock<Value>, _: Result.Type, _: Failure.Type) async throws
where Failure: Error {
    _ = try it.withLock(given(((inout Value) throws(Failure) -> Result).self))
}

func usesActivated<T: Activated>(_ it: inout T) async throws {
    it.activate()
}

func usesLoop<T: Loop>(_ it: inout T) async throws {
    it.post(given((any Activated).self))
    it.after(given(Duration.self), given((any Activated).self))
    _ = it.now as Instant
}

func usesLoopTaskExecutor(_ it: inout LoopTaskExecutor) async throws {
    _ = LoopTaskExecutor(given((any Loop).self))
    it.enqueue(given(ExecutorJob.self))
}

@available(*, deprecated)
func usesMailbox<Message>(_ it: inout Mailbox<Message>) async throws where Message: Sendable {
    _ = Mailbox<Message>(loop: given((any Loop).self), maximumCount: given(Int.self))
    _ = Mailbox<Message>(loop: given((any Loop).self))
    it.setOwner(given((any Activated).self))
    _ = it.post(given(Message.self))
    _ = it.offer(given(Message.self), headroom: given(Int.self))
    _ = it.offer(given(Message.self))
    do {
        var v0 = given([Message].self)
        it.takeAll(into: &v0)
    }
    _ = it.close()
}

@available(*, deprecated)
func usesMailboxOffer<Message>(_ it: inout Mailbox<Message>.Offer) async throws where Message: Sendable {
    switch it {
    case .accepted: break
    case .full: break
    case .closed: break
    }
}

func usesThreadLoop(_ it: inout ThreadLoop) async throws {
    _ = ThreadLoop(name: given(String.self), isBackground: given(Bool.self))
    _ = ThreadLoop(name: given(String.self))
    _ = it.now as Instant
    it.post(given((any Activated).self))
    it.enqueue(given(ExecutorJob.self))
    it.after(given(Duration.self), given((any Activated).self))
    it.stop()
    it.checkIsolated()
    _ = it.isIsolatingCurrentContext()
    ThreadLoop.lowerPriorityOfThisThread()
}

func usesConfiguration(_ it: inout Configuration) async throws {
    it.id = it.id as NodeID
    it.cluster = it.cluster as String
    it.electionTimeout = it.electionTimeout as ClosedRange<Duration>
    it.heartbeatInterval = it.heartbeatInterval as Duration
    it.maximumClockDrift = it.maximumClockDrift as Int
    it.maximumCommandBytes = it.maximumCommandBytes as Int
    it.maximumAppendBytes = it.maximumAppendBytes as Int
    it.maximumInflightAppends = it.maximumInflightAppends as Int
    it.maximumInflightBytes = it.maximumInflightBytes as Int
    it.maximumWaitingCalls = it.maximumWaitingCalls as Int
    it.maximumForwardedCalls = it.maximumForwardedCalls as Int
    it.maximumForwardedBytes = it.maximumForwardedBytes as Int
    it.maximumUncommittedBytes = it.maximumUncommittedBytes as Int
    it.maximumTailBytes = it.maximumTailBytes as Int
    it.maximumReplicationLag = it.maximumReplicationLag as Int
    it.steadyInterval = it.steadyInterval as Duration
    it.preferenceInterval = it.preferenceInterval as Duration
    it.promotesLearners = it.promotesLearners as Bool
    it.maximumApplyBytes = it.maximumApplyBytes as Int
    it.minimumBackoff = it.minimumBackoff as Duration
    it.maximumBackoff = it.maximumBackoff as Duration
    it.sessionTimeout = it.sessionTimeout as Duration
    it.maximumSessions = it.maximumSessions as Int
    it.maximumSessionReplies = it.maximumSessionReplies as Int
    it.maximumSessionReplyBytes = it.maximumSessionReplyBytes as Int
    it.snapshotPolicy = it.snapshotPolicy as SnapshotPolicy
    it.maximumKeptEntries = it.maximumKeptEntries as Int
    it.maximumKeptBytes = it.maximumKeptBytes as Int
    it.maximumHeldBytes = it.maximumHeldBytes as Int
    it.snapshotPieceBytes = it.snapshotPieceBytes as Int
    it.maximumInflightSnapshotPieces = it.maximumInflightSnapshotPieces as Int
    it.maximumSnapshotBytesPerSecond = it.maximumSnapshotBytesPerSecond as Int?
    it.maximumSnapshotBytes = it.maximumSnapshotBytes as Int
    _ = Configuration(id: given(NodeID.self), cluster: given(String.self))
    _ = Configuration(id: given(NodeID.self))
    try it.validate()
}

func usesForwarding(_ it: inout Forwarding) async throws {
    switch it {
    case .never: break
    case .toLeader: break
    }
    _ = Forwarding.toLeader(for: given(ForwardedCaller?.self))
}

func usesForwardedCaller(_ it: inout ForwardedCaller) async throws {
    _ = it.identity as String
    _ = it.method as String
    _ = ForwardedCaller(identity: given(String.self), method: given(String.self))
    _ = it.description as String
}

func usesEntryKind(_ it: inout EntryKind) async throws {
    switch it {
    case .blank: break
    case .command: break
    case .configuration: break
    case .sessionCommand: break
    case .session: break
    }
    _ = EntryKind(rawValue: given(UInt8.self))
}

@available(*, deprecated)
func usesEntryRecord() async throws {
    _ = EntryRecord.headerSize as Int
}

func usesMalformedRecords(_ it: inout MalformedRecords) async throws {
    _ = it.offset as Int
    _ = it.reason as String
    _ = it.description as String
}

func usesEntryBatch(_ it: inout EntryBatch) async throws {
    _ = it.configurations as [Entry]
    _ = it.count as Int
    _ = it.bytes as ArraySlice<UInt8>
    _ = it.byteCount as Int
    _ = it.firstIndex as LogIndex
    _ = it.lastIndex as LogIndex
    _ = it.first as LogID
    _ = it.last as LogID
    _ = it[given(Int.self)]
    _ = it.kind(at: given(Int.self))
    _ = it.suffix(from: given(LogIndex.self))
    _ = it.prefix(through: given(LogIndex.self))
    _ = it.prefix(maximumBytes: given(Int.self))
    _ = try EntryBatch(parsing: given([UInt8].self), group: given(UInt32.self))
    _ = try EntryBatch(parsing: given([UInt8].self))
}

func usesEntryBatchBuilder(_ it: inout EntryBatch.Builder) async throws {
    _ = it.term as Term
    _ = it.group as UInt32
    _ = EntryBatch.Builder(
        first: given(LogIndex.self), term: given(Term.self), group: given(UInt32.self), reservingBytes: given(Int.self),
        count: given(Int.self))
    _ = EntryBatch.Builder(first: given(LogIndex.self), term: given(Term.self))
    _ = it.count as Int
    _ = it.byteCount as Int
    _ = it.append(given(EntryKind.self), given([UInt8].self))
    _ = it.finish()
    it = given(EntryBatch.Builder.self)
}

func usesEntry(_ it: inout Entry) async throws {
    _ = it.id as LogID
    _ = it.kind as EntryKind
    _ = it.payload as ArraySlice<UInt8>
}

func usesLogID(_ it: inout LogID) async throws {
    it.term = it.term as Term
    it.index = it.index as LogIndex
    _ = LogID(term: given(Term.self), index: given(LogIndex.self))
    _ = LogID.zero as LogID
    _ = it.description as String
}

func usesLogIndex(_ it: inout LogIndex) async throws {
    _ = it.rawValue as UInt64
    _ = LogIndex(rawValue: given(UInt64.self))
    _ = LogIndex(given(UInt64.self))
    _ = LogIndex(integerLiteral: given(UInt64.self))
    _ = it.description as String
    _ = LogIndex.zero as LogIndex
    _ = it.advanced(by: given(Int.self))
    _ = it.next as LogIndex
    _ = it.previous as LogIndex
    _ = it.distance(above: given(LogIndex.self))
}

func usesHardState(_ it: inout HardState) async throws {
    it.currentTerm = it.currentTerm as Term
    it.votedFor = it.votedFor as NodeID?
    _ = HardState(currentTerm: given(Term.self), votedFor: given(NodeID?.self))
    _ = HardState()
    _ = it.description as String
}

func usesLogOperation(_ it: inout LogOperation) async throws {
    switch it {
    case .hardState: break
    case .truncate: break
    case .append: break
    case .purge: break
    case .reset: break
    }
    _ = LogOperation.hardState(given(HardState.self))
    _ = LogOperation.truncate(through: given(LogID.self))
    _ = LogOperation.append(given(EntryBatch.self))
    _ = LogOperation.purge(through: given(LogID.self))
    _ = LogOperation.reset(to: given(LogID.self))
}

func usesRecoveredLog(_ it: inout RecoveredLog) async throws {
    it.hardState = it.hardState as HardState
    it.purged = it.purged as LogID
    it.termStarts = it.termStarts as [LogID]
    it.last = it.last as LogID
    it.configurations = it.configurations as [(id: LogID, payload: [UInt8])]
    it.incarnation = it.incarnation as Incarnation
    _ = RecoveredLog(
        hardState: given(HardState.self), purged: given(LogID.self), termStarts: given([LogID].self),
        last: given(LogID.self), configurations: given([(id: LogID, payload: [UInt8])].self),
        incarnation: given(Incarnation.self))
}

func usesLogStore<T: LogStore>(_ it: inout T) async throws {
    _ = try it.open()
    try it.write(given([LogOperation].self))
    _ = it.shortage as RaftError?
    _ = try it.read(from: given(LogIndex.self), through: given(LogIndex.self), maximumBytes: given(Int.self))
    it.close()
}

func usesMemoryLogStore(_ it: inout MemoryLogStore) async throws {
    _ = MemoryLogStore(incarnation: given(Incarnation.self))
    _ = MemoryLogStore()
    _ = try it.open()
    try it.write(given([LogOperation].self))
    _ = try it.read(from: given(LogIndex.self), through: given(LogIndex.self), maximumBytes: given(Int.self))
    _ = it.shortage as RaftError?
    it.close()
}

func usesTerm(_ it: inout Term) async throws {
    _ = it.rawValue as UInt64
    _ = Term(rawValue: given(UInt64.self))
    _ = Term(given(UInt64.self))
    _ = Term(integerLiteral: given(UInt64.self))
    _ = it.description as String
    _ = it.next as Term
}

func usesClusterConfiguration(_ it: inout ClusterConfiguration) async throws {
    _ = ClusterConfiguration.maximumMemberCount as Int
    _ = ClusterConfiguration.maximumRemovedCount as Int
    _ = it.voterSets as [[NodeID]]
    _ = it.members as [ClusterConfiguration.Member]
    _ = it.leaving as [NodeID]
    _ = it.removed as [ClusterConfiguration.Removed]
    _ = it.leaseWindow as Duration?
    _ = it.voters as [NodeID]
    _ = it.learners as [NodeID]
    _ = try ClusterConfiguration(
        voterSets: given([[NodeID]].self), members: given([ClusterConfiguration.Member].self),
        leaving: given([NodeID].self), removed: given([ClusterConfiguration.Removed].self),
        leaseWindow: given(Duration?.self))
    _ = try ClusterConfiguration(voterSets: given([[NodeID]].self), members: given([ClusterConfiguration.Member].self))
    _ = try ClusterConfiguration(voters: given([ClusterConfiguration.Member].self), leaseWindow: given(Duration?.self))
    _ = try ClusterConfiguration(voters: given([ClusterConfiguration.Member].self))
    _ = it.isJoint as Bool
    _ = it.isVoter(given(NodeID.self))
    _ = it.contains(given(NodeID.self))
    _ = it.member(given(NodeID.self))
    _ = it.address(of: given(NodeID.self))
    _ = it.preference(of: given(NodeID.self))
    _ = it.isSoleVoter(given(NodeID.self))
    _ = it.isRemoved(given(NodeID.self), given(Incarnation.self))
    _ = it.hasSameMembers(as: given(ClusterConfiguration.self))
    do {
        var v0 = given(Hasher.self)
        it.hash(into: &v0)
    }
    _ = it.description as String
    _ = it.encoded as [UInt8]
    _ = try ClusterConfiguration(decoding: given([UInt8].self))
}

func usesClusterConfigurationMember(_ it: inout ClusterConfiguration.Member) async throws {
    _ = it.id as NodeID
    it.address = it.address as String
    it.incarnation = it.incarnation as Incarnation?
    it.preference = it.preference as LeadershipPreference
    it.isPromotedWhenReady = it.isPromotedWhenReady as Bool
    _ = ClusterConfiguration.Member(
        id: given(NodeID.self), address: given(String.self), incarnation: given(Incarnation?.self),
        preference: given(LeadershipPreference.self), isPromotedWhenReady: given(Bool.self))
    _ = ClusterConfiguration.Member(id: given(NodeID.self), address: given(String.self))
}

func usesClusterConfigurationRemoved(_ it: inout ClusterConfiguration.Removed) async throws {
    _ = it.id as NodeID
    _ = it.incarnation as Incarnation?
    _ = ClusterConfiguration.Removed(id: given(NodeID.self), incarnation: given(Incarnation?.self))
}

func usesIncarnation(_ it: inout Incarnation) async throws {
    _ = it.rawValue as UInt64
    _ = Incarnation(rawValue: given(UInt64.self))
    _ = it.description as String
}

func usesLeadershipPreference(_ it: inout LeadershipPreference) async throws {
    switch it {
    case .ordinary: break
    case .preferred: break
    case .never: break
    }
    _ = LeadershipPreference(rawValue: given(UInt8.self))
}

func usesMembershipRequest(_ it: inout MembershipRequest) async throws {
    switch it {
    case .add: break
    case .promote: break
    case .promoteWhenReady: break
    case .prefer: break
    case .demote: break
    case .remove: break
    case .replaceVoters: break
    case .changeAddress: break
    case .allowLeases: break
    case .redirect: break
    }
    _ = MembershipRequest.add(given(NodeID.self), address: given(String.self), promotedWhenReady: given(Bool?.self))
    _ = MembershipRequest.promote(given(NodeID.self))
    _ = MembershipRequest.promoteWhenReady(given(NodeID.self), given(Bool.self))
    _ = MembershipRequest.prefer(given(NodeID.self), given(LeadershipPreference.self))
    _ = MembershipRequest.demote(given(NodeID.self))
    _ = MembershipRequest.remove(given(NodeID.self))
    _ = MembershipRequest.replaceVoters(given([NodeID].self), keepingOthers: given(Bool.self))
    _ = MembershipRequest.changeAddress(given(NodeID.self), to: given(String.self))
    _ = MembershipRequest.allowLeases(given(Duration?.self))
    _ = MembershipRequest.redirect(to: given([NodeID].self))
}

func usesNodeID(_ it: inout NodeID) async throws {
    _ = it.rawValue as UInt64
    _ = NodeID(rawValue: given(UInt64.self))
    _ = NodeID(given(UInt64.self))
    _ = NodeID(integerLiteral: given(UInt64.self))
    _ = it.description as String
}

func usesPeerMemory<T: PeerMemory>(_ it: inout T) async throws {
    _ = it.incarnation(of: given(NodeID.self))
    try it.remember(given(Incarnation.self), of: given(NodeID.self))
}

func usesMemoryPeerMemory(_ it: inout MemoryPeerMemory) async throws {
    _ = MemoryPeerMemory()
    _ = it.incarnation(of: given(NodeID.self))
    try it.remember(given(Incarnation.self), of: given(NodeID.self))
}

@available(*, deprecated)
func usesQuorum(_ it: inout Quorum) async throws {
    _ = Quorum(given(ClusterConfiguration.self))
    _ = Quorum.majority(of: given(Int.self))
    _ = it.isReached(where: given(((NodeID) -> Bool).self))
    _ = it.isLost(where: given(((NodeID) -> Bool).self))
}

@available(*, deprecated)
func usesQuorumAgreed<Value>(_ it: inout Quorum, _: Value.Type) async throws where Value: Comparable {
    _ = it.agreed(given(((NodeID) -> Value).self))
}

func usesNodeRole(_ it: inout NodeRole) async throws {
    switch it {
    case .follower: break
    case .candidate: break
    case .leader: break
    case .learner: break
    case .stopped: break
    }
    _ = NodeRole(rawValue: given(String.self))
}

func usesNodeStatus(_ it: inout NodeStatus) async throws {
    it.id = it.id as NodeID
    it.cluster = it.cluster as String
    it.incarnation = it.incarnation as Incarnation
    it.role = it.role as NodeRole
    it.currentTerm = it.currentTerm as Term
    it.leader = it.leader as LeaderHint?
    it.last = it.last as LogID
    it.durableIndex = it.durableIndex as LogIndex
    it.commitIndex = it.commitIndex as LogIndex
    it.lastApplied = it.lastApplied as LogIndex
    it.snapshot = it.snapshot as SnapshotStatus?
    it.purged = it.purged as LogIndex
    it.configuration = it.configuration as ClusterConfiguration?
    it.configurationID = it.configurationID as LogID
    it.isRemoved = it.isRemoved as Bool
    it.peers = it.peers as [PeerStatus]
    it.leaseExpiry = it.leaseExpiry as Instant?
    it.sessions = it.sessions as SessionCounts
    it.failureTolerance = it.failureTolerance as Int?
    it.transfer = it.transfer as TransferStatus?
    it.logShortage = it.logShortage as RaftError?
    it.stopReason = it.stopReason as RaftError?
    _ = it.description as String
}

func usesSnapshotStatus(_ it: inout SnapshotStatus) async throws {
    it.id = it.id as SnapshotID
    it.last = it.last as LogID
    it.byteCount = it.byteCount as UInt64
}

func usesTransferStatus(_ it: inout TransferStatus) async throws {
    it.target = it.target as NodeID
    it.isTold = it.isTold as Bool
    it.lag = it.lag as UInt64
}

func usesPeerStatus(_ it: inout PeerStatus) async throws {
    it.id = it.id as NodeID
    it.matchIndex = it.matchIndex as LogIndex
    it.nextIndex = it.nextIndex as LogIndex
    it.inflightCount = it.inflightCount as Int
    it.isProbing = it.isProbing as Bool
    it.isReceivingSnapshot = it.isReceivingSnapshot as Bool
    it.isReachable = it.isReachable as Bool
    it.lastFailure = it.lastFailure as String?
    it.sinceHeard = it.sinceHeard as Duration
    it.lag = it.lag as UInt64
    it.steadyFor = it.steadyFor as Duration?
}

func usesRaftError(_ it: inout RaftError) async throws {
    _ = it.code as RaftError.Code
    _ = it.message as String
    _ = it.outcome as RaftError.Outcome
    _ = it.leader as LeaderHint?
    _ = RaftError(
        given(RaftError.Code.self), given(String.self), outcome: given(RaftError.Outcome.self),
        leader: given(LeaderHint?.self))
    _ = RaftError(given(RaftError.Code.self), given(String.self))
    do {
        var v0 = given(Hasher.self)
        it.hash(into: &v0)
    }
    _ = it.description as String
}

func usesRaftErrorCode(_ it: inout RaftError.Code) async throws {
    _ = it.description as String
    _ = RaftError.Code.notLeader as RaftError.Code
    _ = RaftError.Code.overloaded as RaftError.Code
    _ = RaftError.Code.outcomeUnknown as RaftError.Code
    _ = RaftError.Code.deadlineExceeded as RaftError.Code
    _ = RaftError.Code.cancelled as RaftError.Code
    _ = RaftError.Code.stopped as RaftError.Code
    _ = RaftError.Code.tooStale as RaftError.Code
    _ = RaftError.Code.leaderChanged as RaftError.Code
    _ = RaftError.Code.notAuthorized as RaftError.Code
    _ = RaftError.Code.tooLarge as RaftError.Code
    _ = RaftError.Code.alreadyInitialized as RaftError.Code
    _ = RaftError.Code.invalidConfiguration as RaftError.Code
    _ = RaftError.Code.transferFailed as RaftError.Code
    _ = RaftError.Code.alreadyLeader as RaftError.Code
    _ = RaftError.Code.mayNotLead as RaftError.Code
    _ = RaftError.Code.transferInProgress as RaftError.Code
    _ = RaftError.Code.targetLags as RaftError.Code
    _ = RaftError.Code.targetSilent as RaftError.Code
    _ = RaftError.Code.noSuccessor as RaftError.Code
    _ = RaftError.Code.transferTimedOut as RaftError.Code
    _ = RaftError.Code.changeInProgress as RaftError.Code
    _ = RaftError.Code.notInProgress as RaftError.Code
    _ = RaftError.Code.notCommittedInTerm as RaftError.Code
    _ = RaftError.Code.membershipChanged as RaftError.Code
    _ = RaftError.Code.changeRedirected as RaftError.Code
    _ = RaftError.Code.unknownNode as RaftError.Code
    _ = RaftError.Code.notALearner as RaftError.Code
    _ = RaftError.Code.notAVoter as RaftError.Code
    _ = RaftError.Code.emptyMembership as RaftError.Code
    _ = RaftError.Code.learnerLags as RaftError.Code
    _ = RaftError.Code.sessionExpired as RaftError.Code
    _ = RaftError.Code.replyDropped as RaftError.Code
    _ = RaftError.Code.snapshotFailed as RaftError.Code
    _ = RaftError.Code.corrupt as RaftError.Code
    _ = RaftError.Code.wrongDirectory as RaftError.Code
    _ = RaftError.Code.storage as RaftError.Code
    _ = RaftError.Code.outOfSpace as RaftError.Code
    _ = RaftError.Code.transport as RaftError.Code
    _ = RaftError.Code.stateMachine as RaftError.Code
    _ = RaftError.Code.invariantViolated as RaftError.Code
}

func usesRaftErrorOutcome(_ it: inout RaftError.Outcome) async throws {
    switch it {
    case .nothingHappened: break
    case .unknown: break
    }
}

func usesLeaderHint(_ it: inout LeaderHint) async throws {
    _ = it.id as NodeID
    _ = it.address as String?
    _ = LeaderHint(id: given(NodeID.self), address: given(String?.self))
}

func usesRaftNodeLeadership<Machine>(_ it: inout RaftNode<Machine>.Leadership) async throws
where Machine: StateMachine {
    _ = it.current as LeaderHint?
    _ = it.preference(of: given(NodeID.self))
    try await it.transfer(to: given(NodeID?.self))
    try await it.transfer()
    it.transfer(to: given(NodeID?.self), completion: given((@Sendable (Result<Void, RaftError>) -> Void).self))
    it.transfer(completion: given((@Sendable (Result<Void, RaftError>) -> Void).self))
    try await it.prefer(given(NodeID.self), given(LeadershipPreference.self), timeout: given(Duration?.self))
    try await it.prefer(given(NodeID.self))
}

func usesRaftNodeMembership<Machine>(_ it: inout RaftNode<Machine>.Membership) async throws
where Machine: StateMachine {
    _ = it.current as ClusterConfiguration?
    _ = it.currentID as LogID
    try await it.add(
        given(NodeID.self), at: given(String.self), blocking: given(Bool.self), promotedWhenReady: given(Bool?.self),
        ifUnchangedSince: given(LogID?.self), timeout: given(Duration?.self))
    try await it.add(given(NodeID.self), at: given(String.self))
    try await it.promoteWhenReady(
        given(NodeID.self), given(Bool.self), ifUnchangedSince: given(LogID?.self), timeout: given(Duration?.self))
    try await it.promoteWhenReady(given(NodeID.self))
    try await it.promote(given(NodeID.self), ifUnchangedSince: given(LogID?.self), timeout: given(Duration?.self))
    try await it.promote(given(NodeID.self))
    try await it.demote(given(NodeID.self), ifUnchangedSince: given(LogID?.self), timeout: given(Duration?.self))
    try await it.demote(given(NodeID.self))
    try await it.remove(given(NodeID.self), ifUnchangedSince: given(LogID?.self), timeout: given(Duration?.self))
    try await it.remove(given(NodeID.self))
    try await it.replaceVoters(
        with: given([NodeID].self), keepingOthers: given(Bool.self), ifUnchangedSince: given(LogID?.self),
        timeout: given(Duration?.self))
    try await it.replaceVoters(with: given([NodeID].self))
    try await it.changeAddress(
        of: given(NodeID.self), to: given(String.self), ifUnchangedSince: given(LogID?.self),
        timeout: given(Duration?.self))
    try await it.changeAddress(of: given(NodeID.self), to: given(String.self))
    try await it.allowLeases(
        given(Duration?.self), ifUnchangedSince: given(LogID?.self), timeout: given(Duration?.self))
    try await it.allowLeases(given(Duration?.self))
    try await it.redirect(to: given([NodeID].self), timeout: given(Duration?.self))
    try await it.redirect(to: given([NodeID].self))
    try await it.perform(
        given(MembershipRequest.self), blocking: given(Bool.self), ifUnchangedSince: given(LogID?.self),
        timeout: given(Duration?.self))
    try await it.perform(given(MembershipRequest.self))
    it.perform(
        given(MembershipRequest.self), blocking: given(Bool.self), ifUnchangedSince: given(LogID?.self),
        timeout: given(Duration?.self), completion: given((@Sendable (Result<Void, RaftError>) -> Void).self))
    it.perform(given(MembershipRequest.self), completion: given((@Sendable (Result<Void, RaftError>) -> Void).self))
}

func usesRaftNodeSessions<Machine>(_ it: inout RaftNode<Machine>.Sessions) async throws
where Machine: StateMachine, Machine.Output: ReplicatedOutput {
    _ = try await it.register(forwarding: given(Forwarding.self), within: given(Duration?.self))
    _ = try await it.register()
    try await it.keepAlive(
        given(SessionID.self), lowestUnanswered: given(UInt64.self), forwarding: given(Forwarding.self),
        within: given(Duration?.self))
    try await it.keepAlive(given(SessionID.self), lowestUnanswered: given(UInt64.self))
    try await it.close(given(SessionID.self), forwarding: given(Forwarding.self), within: given(Duration?.self))
    try await it.close(given(SessionID.self))
    it.register(
        forwarding: given(Forwarding.self), within: given(Duration?.self),
        completion: given((@Sendable (Result<SessionID, RaftError>) -> Void).self))
    it.register(completion: given((@Sendable (Result<SessionID, RaftError>) -> Void).self))
    it.keepAlive(
        given(SessionID.self), lowestUnanswered: given(UInt64.self), forwarding: given(Forwarding.self),
        within: given(Duration?.self), completion: given((@Sendable (Result<SessionID, RaftError>) -> Void).self))
    it.keepAlive(
        given(SessionID.self), lowestUnanswered: given(UInt64.self),
        completion: given((@Sendable (Result<SessionID, RaftError>) -> Void).self))
    it.close(
        given(SessionID.self), forwarding: given(Forwarding.self), within: given(Duration?.self),
        completion: given((@Sendable (Result<SessionID, RaftError>) -> Void).self))
    it.close(given(SessionID.self), completion: given((@Sendable (Result<SessionID, RaftError>) -> Void).self))
    it.list(completion: given((@Sendable ([SessionSummary]) -> Void).self))
}

func usesObservation(_ it: inout Observation) async throws {
    it.cancel()
}

func usesRaftNode<Machine>(_ it: inout RaftNode<Machine>) async throws where Machine: StateMachine {
    _ = it.leadership as RaftNode<Machine>.Leadership
    try await it.run()
    it.beginGracefulShutdown()
    _ = it.membership as RaftNode<Machine>.Membership
    _ = it.statuses as AsyncStream<NodeStatus>
    _ = it.events as AsyncStream<NodeEvent>
    it.announceCertificates(given(String.self), isUsed: given(Bool.self))
    _ = it.onLeadershipChange(given((@Sendable (LeadershipChange) -> Void).self))
    _ = try await it.until(within: given(Duration?.self), given((@Sendable (NodeStatus) throws -> Bool).self))
    _ = try await it.until(given((@Sendable (NodeStatus) throws -> Bool).self))
    _ = try await it.untilLeader(within: given(Duration?.self))
    _ = try await it.untilLeader()
    try await it.untilApplied(given(LogIndex.self), within: given(Duration?.self))
    try await it.untilApplied(given(LogIndex.self))
    try await it.untilCommitted(configuration: given(LogID.self), within: given(Duration?.self))
    try await it.untilCommitted(configuration: given(LogID.self))
    _ = try await it.propose(given(Machine.Command.self), onlyInTerm: given(Term?.self), within: given(Duration?.self))
    _ = try await it.propose(given(Machine.Command.self), within: given(Duration?.self))
    it.propose(
        given(Machine.Command.self), onlyInTerm: given(Term?.self), within: given(Duration?.self),
        completion: given((@Sendable (Result<Machine.Output, RaftError>) -> Void).self))
    it.propose(
        given(Machine.Command.self), within: given(Duration?.self),
        completion: given((@Sendable (Result<Machine.Output, RaftError>) -> Void).self))
    _ = await it.propose(
        all: given([Machine.Command].self), onlyInTerm: given(Term?.self), within: given(Duration?.self))
    _ = await it.propose(all: given([Machine.Command].self))
    try it.submit(given(Machine.Command.self))
    _ = try await it.barrier(within: given(Duration?.self))
    _ = try await it.barrier()
    _ = try RaftNode<Machine>(
        configuration: given(Configuration.self), machine: given(Machine.self), store: given((any LogStore).self),
        transport: given((any Transport).self), loops: given(NodeLoops.self),
        bootstrap: given(ClusterConfiguration?.self), snapshots: given(((any SnapshotStore)?).self),
        peers: given((any PeerMemory).self), seed: given(UInt64.self),
        refusesForwarded: given((@Sendable (NodeID, ForwardedCaller?) -> String?).self), logger: given(Logger.self))
    _ = try RaftNode<Machine>(
        configuration: given(Configuration.self), machine: given(Machine.self), store: given((any LogStore).self),
        transport: given((any Transport).self), loops: given(NodeLoops.self))
    _ = it.taskExecutor as LoopTaskExecutor
    try await it.start()
    it.start(completion: given((@Sendable (Result<Void, RaftError>) -> Void).self))
    _ = try await it.propose(given(Machine.Command.self))
    it.propose(
        given(Machine.Command.self), completion: given((@Sendable (Result<Machine.Output, RaftError>) -> Void).self))
    _ = it.status as NodeStatus
    try await it.initialize(given(ClusterConfiguration.self))
    _ = try await it.triggerSnapshot()
    it.triggerSnapshot(completion: given((@Sendable (Result<SnapshotManifest, RaftError>) -> Void).self))
    _ = try await it.pushSnapshot(to: given(NodeID?.self))
    _ = try await it.pushSnapshot()
    it.pushSnapshot(
        to: given(NodeID?.self), completion: given((@Sendable (Result<SnapshotManifest, RaftError>) -> Void).self))
    it.pushSnapshot(completion: given((@Sendable (Result<SnapshotManifest, RaftError>) -> Void).self))
    await it.stop()
    it.stop(completion: given((@Sendable (Result<Void, RaftError>) -> Void).self))
}

func usesRaftNodePropose<Machine>(_ it: inout RaftNode<Machine>) async throws
where Machine: StateMachine, Machine.Output: ReplicatedOutput {
    _ = try await it.propose(
        given(Machine.Command.self), onlyInTerm: given(Term?.self), forwarding: given(Forwarding.self),
        within: given(Duration?.self))
    _ = try await it.propose(given(Machine.Command.self), forwarding: given(Forwarding.self))
}

func usesRaftNodePropose2<Machine>(_ it: inout RaftNode<Machine>) async throws
where Machine: StateMachine, Machine.Output: ReplicatedOutput {
    it.propose(
        given(Machine.Command.self), onlyInTerm: given(Term?.self), forwarding: given(Forwarding.self),
        within: given(Duration?.self), completion: given((@Sendable (Result<Machine.Output, RaftError>) -> Void).self))
    it.propose(
        given(Machine.Command.self), forwarding: given(Forwarding.self),
        completion: given((@Sendable (Result<Machine.Output, RaftError>) -> Void).self))
}

func usesRaftNodePropose3<Machine>(_ it: inout RaftNode<Machine>) async throws
where Machine: StateMachine, Machine.Output: ReplicatedOutput {
    _ = try await it.propose(
        given(Machine.Command.self), in: given(SessionRequest.self), forwarding: given(Forwarding.self),
        within: given(Duration?.self))
    _ = try await it.propose(given(Machine.Command.self), in: given(SessionRequest.self))
}

func usesRaftNodePropose4<Machine>(_ it: inout RaftNode<Machine>) async throws
where Machine: StateMachine, Machine.Output: ReplicatedOutput {
    it.propose(
        given(Machine.Command.self), in: given(SessionRequest.self), forwarding: given(Forwarding.self),
        within: given(Duration?.self), completion: given((@Sendable (Result<Machine.Output, RaftError>) -> Void).self))
    it.propose(
        given(Machine.Command.self), in: given(SessionRequest.self),
        completion: given((@Sendable (Result<Machine.Output, RaftError>) -> Void).self))
}

func usesRaftNodeSessions2<Machine>(_ it: inout RaftNode<Machine>) async throws
where Machine: StateMachine, Machine.Output: ReplicatedOutput {
    _ = it.sessions as RaftNode<Machine>.Sessions
}

func usesRaftNodeRead<Machine, Value>(_ it: inout RaftNode<Machine>, _: Value.Type) async throws
where Machine: StateMachine, Value: Sendable {
    _ = try await it.read(
        given(ReadConsistency.self), timeout: given(Duration?.self),
        given((@Sendable (borrowing Machine) throws -> Value).self))
}

func usesRaftNodeRead2<Machine, Value>(_ it: inout RaftNode<Machine>, _: Value.Type) async throws
where Machine: StateMachine, Value: Sendable {
    it.read(
        given(ReadConsistency.self), timeout: given(Duration?.self),
        given((@Sendable (borrowing Machine) throws -> Value).self),
        completion: given((@Sendable (Result<Result<Value, any Error>, RaftError>) -> Void).self))
}

func usesReadConsistency(_ it: inout ReadConsistency) async throws {
    switch it {
    case .linearizable: break
    case .lease: break
    case .noOlderThan: break
    case .atLeast: break
    case .local: break
    }
    _ = ReadConsistency.noOlderThan(given(Duration.self))
    _ = ReadConsistency.atLeast(given(LogIndex.self))
}

func usesRecoveryPlan(_ it: inout RecoveryPlan) async throws {
    _ = it.survivor as Survivor
    _ = it.others as [Survivor]
    _ = it.incarnation as Incarnation
    _ = it.mark as UInt64
    _ = it.id as LogID
    _ = it.configuration as ClusterConfiguration
    _ = try RecoveryPlan(
        of: given(Survivor.self), comparing: given([Survivor].self), address: given(String?.self),
        incarnation: given(Incarnation.self), mark: given(UInt64.self))
    _ = try RecoveryPlan(of: given(Survivor.self), incarnation: given(Incarnation.self), mark: given(UInt64.self))
    _ = it.lost as [ClusterConfiguration.Removed]
    _ = it.hardState as HardState
    _ = try it.manifest(of: given(SnapshotManifest.self))
}

func usesRestorePlan(_ it: inout RestorePlan) async throws {
    _ = it.source as SnapshotManifest
    _ = it.cluster as String
    _ = it.node as NodeID
    _ = it.incarnation as Incarnation
    _ = it.configuration as ClusterConfiguration
    _ = it.id as LogID
    _ = it.mark as UInt64
    _ = try RestorePlan(
        of: given(SnapshotManifest.self), cluster: given(String.self), node: given(NodeID.self),
        members: given(ClusterConfiguration.self), incarnation: given(Incarnation.self))
    _ = it.hardState as HardState
    _ = it.manifest as SnapshotManifest
}

func usesSurvivor(_ it: inout Survivor) async throws {
    it.cluster = it.cluster as String
    it.node = it.node as NodeID
    it.incarnation = it.incarnation as Incarnation
    it.hardState = it.hardState as HardState
    it.last = it.last as LogID
    it.snapshot = it.snapshot as LogID?
    it.configuration = it.configuration as ClusterConfiguration
    it.configurationID = it.configurationID as LogID
    it.configurationBefore = it.configurationBefore as ClusterConfiguration?
    it.met = it.met as [NodeID: Incarnation]
    _ = Survivor(
        cluster: given(String.self), node: given(NodeID.self), incarnation: given(Incarnation.self),
        hardState: given(HardState.self), last: given(LogID.self), snapshot: given(LogID?.self),
        configuration: given(ClusterConfiguration.self), configurationID: given(LogID.self),
        configurationBefore: given(ClusterConfiguration?.self), met: given([NodeID: Incarnation].self))
    _ = Survivor(
        cluster: given(String.self), node: given(NodeID.self), incarnation: given(Incarnation.self),
        hardState: given(HardState.self), last: given(LogID.self), snapshot: given(LogID?.self),
        configuration: given(ClusterConfiguration.self), configurationID: given(LogID.self))
    _ = it.isFurther(than: given(Survivor.self))
    _ = it.address as String?
}

func usesReplicatedOutput<T: ReplicatedOutput>(_ it: inout T) async throws {
    do {
        var v0 = given([UInt8].self)
        it.encode(into: &v0)
    }
    _ = try T(decoding: given(ArraySlice<UInt8>.self))
}

func usesSessionID(_ it: inout SessionID) async throws {
    _ = it.rawValue as UInt64
    _ = SessionID(given(UInt64.self))
    _ = it.description as String
}

func usesSessionRequest(_ it: inout SessionRequest) async throws {
    it.session = it.session as SessionID
    it.sequence = it.sequence as UInt64
    it.lowestUnanswered = it.lowestUnanswered as UInt64
    _ = SessionRequest(
        session: given(SessionID.self), sequence: given(UInt64.self), lowestUnanswered: given(UInt64.self))
}

func usesSessionSummary(_ it: inout SessionSummary) async throws {
    it.id = it.id as SessionID
    it.lastActive = it.lastActive as LogIndex
    it.lowestUnanswered = it.lowestUnanswered as UInt64
    it.replyCount = it.replyCount as Int
    it.replyBytes = it.replyBytes as Int
    _ = SessionSummary(
        id: given(SessionID.self), lastActive: given(LogIndex.self), lowestUnanswered: given(UInt64.self),
        replyCount: given(Int.self), replyBytes: given(Int.self))
}

func usesSessionCounts(_ it: inout SessionCounts) async throws {
    it.sessions = it.sessions as Int
    it.replies = it.replies as Int
    it.replyBytes = it.replyBytes as Int
    it.repeated = it.repeated as Int
    it.refused = it.refused as Int
    it.expired = it.expired as Int
    _ = SessionCounts()
}

func usesSessionNumbers(_ it: inout SessionNumbers) async throws {
    _ = it.session as SessionID
    _ = SessionNumbers(given(SessionID.self))
    _ = it.openCount as Int
    _ = it.lowestUnanswered as UInt64
    _ = it.next()
    it.answered(given(UInt64.self))
}

func usesSessionRecord(_ it: inout SessionRecord) async throws {
    _ = it.key as [UInt8]
    _ = it.value as [UInt8]?
    _ = SessionRecord(key: given([UInt8].self), value: given([UInt8]?.self))
}

func usesMemorySnapshotStore(_ it: inout MemorySnapshotStore) async throws {
    _ = MemorySnapshotStore()
    _ = try it.open()
    _ = try it.begin(given(SnapshotOrigin.self))
    _ = try it.reader(of: given(SnapshotID.self))
    try it.setAside(given(SnapshotID.self))
    try it.prune(endingBefore: given(LogIndex.self))
    it.close()
}

func usesSnapshotID(_ it: inout SnapshotID) async throws {
    _ = it.builder as Incarnation
    _ = it.number as UInt64
    _ = SnapshotID(builder: given(Incarnation.self), number: given(UInt64.self))
    _ = it.description as String
}

func usesSnapshotManifest(_ it: inout SnapshotManifest) async throws {
    try it.check(byteCount: given(UInt64.self), checksum: given(UInt32.self))
    it.id = it.id as SnapshotID
    it.last = it.last as LogID
    it.configuration = it.configuration as ClusterConfiguration
    it.configurationID = it.configurationID as LogID
    it.bootstrap = it.bootstrap as UInt64?
    it.byteCount = it.byteCount as UInt64
    it.checksum = it.checksum as UInt32
    it.sessionBytes = it.sessionBytes as UInt64
    _ = SnapshotManifest(
        id: given(SnapshotID.self), last: given(LogID.self), configuration: given(ClusterConfiguration.self),
        configurationID: given(LogID.self), bootstrap: given(UInt64?.self), byteCount: given(UInt64.self),
        checksum: given(UInt32.self), sessionBytes: given(UInt64.self))
    _ = SnapshotManifest(
        id: given(SnapshotID.self), last: given(LogID.self), configuration: given(ClusterConfiguration.self),
        configurationID: given(LogID.self), bootstrap: given(UInt64?.self), byteCount: given(UInt64.self),
        checksum: given(UInt32.self))
    _ = it.description as String
    _ = it.encoded as [UInt8]
    _ = try SnapshotManifest(decoding: given([UInt8].self))
}

func usesSnapshotChecksum() async throws {
    _ = SnapshotChecksum.of(given(ArraySlice<UInt8>.self), continuing: given(UInt32.self))
    _ = SnapshotChecksum.of(given(ArraySlice<UInt8>.self))
}

func usesSnapshotPolicy(_ it: inout SnapshotPolicy) async throws {
    it.entryCount = it.entryCount as Int?
    it.logBytes = it.logBytes as Int?
    it.interval = it.interval as Duration?
    _ = SnapshotPolicy(entryCount: given(Int?.self), logBytes: given(Int?.self))
    _ = SnapshotPolicy()
    _ = SnapshotPolicy.manual as SnapshotPolicy
}

func usesSnapshotStore<T: SnapshotStore>(_ it: inout T) async throws {
    _ = try it.open()
    _ = try it.begin(given(SnapshotOrigin.self))
    _ = try it.reader(of: given(SnapshotID.self))
    try it.setAside(given(SnapshotID.self))
    try it.prune(endingBefore: given(LogIndex.self))
    it.close()
}

func usesRecoveredSnapshots(_ it: inout RecoveredSnapshots) async throws {
    it.manifests = it.manifests as [SnapshotManifest]
    it.damaged = it.damaged as [String]
    _ = RecoveredSnapshots(manifests: given([SnapshotManifest].self), damaged: given([String].self))
}

func usesSnapshotOrigin(_ it: inout SnapshotOrigin) async throws {
    switch it {
    case .own: break
    case .leader: break
    }
}

func usesSnapshotWriter<T: SnapshotWriter>(_ it: inout T) async throws {
    _ = it.byteCount as UInt64
    _ = it.checksum as UInt32
    try it.write(given(ArraySlice<UInt8>.self))
    try it.commit(given(SnapshotManifest.self))
    it.abandon()
}

func usesSnapshotReader<T: SnapshotReader>(_ it: inout T) async throws {
    _ = it.manifest as SnapshotManifest
    _ = try it.read(at: given(UInt64.self), maximumBytes: given(Int.self))
    try it.verify()
}

func usesStateSnapshot(_ it: inout StateSnapshot) async throws {
    _ = StateSnapshot(given((@Sendable ((ArraySlice<UInt8>) throws -> Void) throws -> Void).self))
    try it.write(to: given(((ArraySlice<UInt8>) throws -> Void).self))
}

func usesSnapshotContents(_ it: inout SnapshotContents) async throws {
    _ = SnapshotContents(given((any SnapshotReader).self), pieceBytes: given(Int.self))
    _ = SnapshotContents(given((any SnapshotReader).self))
    _ = try it.next()
    _ = try it.all()
}

func usesReplicatedCommand<T: ReplicatedCommand>(_ it: inout T) async throws {
    do {
        var v0 = given([UInt8].self)
        it.encode(into: &v0)
    }
    _ = try T(decoding: given(ArraySlice<UInt8>.self))
}

func usesStateMachine<T: StateMachine>(_ it: inout T) async throws {
    _ = T.execution as StateMachineExecution
    try it.open(logEnd: given(LogID.self))
    _ = it.lastApplied as LogID?
    _ = try it.apply(given(T.Command.self), at: given(LogID.self))
    do {
        var v1 = given([T.Output].self)
        try it.apply(given(CommandBatch<T.Command>.self), into: &v1)
    }
    _ = T.sessions as SessionSupport
    _ = try it.keptSessions()
    do {
        var v1 = given([T.Output].self)
        try it.apply(
            given(CommandBatch<T.Command>.self), into: &v1, keeping: given((([T.Output]) -> [SessionRecord]).self))
    }
    do {
        var v0 = given(SnapshotContents.self)
        try it.restore(&v0, through: given(LogID.self), sessions: given([SessionRecord].self))
    }
    _ = T.makesSnapshots as Bool
    _ = try it.snapshot()
    do {
        var v0 = given(SnapshotContents.self)
        try it.restore(&v0, through: given(LogID.self))
    }
    try it.close()
}

func usesSessionSupport(_ it: inout SessionSupport) async throws {
    switch it {
    case .rebuilt: break
    case .kept: break
    case .none: break
    }
}

func usesStateMachineExecution(_ it: inout StateMachineExecution) async throws {
    switch it {
    case .inline: break
    case .worker: break
    }
}

func usesCommandBatch<Command>(_ it: inout CommandBatch<Command>) async throws where Command: ReplicatedCommand {
    _ = it.through as LogID
    _ = CommandBatch<Command>(given([EntryBatch].self))
    _ = it.maximumCount as Int
    try it.forEachCommand(given(((Command, LogID) throws -> Void).self))
}

func usesNodeLoops(_ it: inout NodeLoops) async throws {
    it.loop = it.loop as any Loop
    it.disk = it.disk as any Loop
    it.apply = it.apply as any Loop
    it.reads = it.reads as any Loop
    it.builds = it.builds as any Loop
    it.release = it.release as @Sendable () -> Void
    _ = NodeLoops(
        loop: given((any Loop).self), disk: given((any Loop).self), apply: given((any Loop).self),
        reads: given((any Loop).self), builds: given(((any Loop)?).self), release: given((@Sendable () -> Void).self))
    _ = NodeLoops(
        loop: given((any Loop).self), disk: given((any Loop).self), apply: given((any Loop).self),
        reads: given((any Loop).self))
    _ = NodeLoops.threads(name: given(String.self))
    _ = NodeLoops.threads()
    _ = NodeLoops.with(given((any Loop).self), name: given(String.self))
    _ = NodeLoops.with(given((any Loop).self))
}

func usesLocalNetwork(_ it: inout LocalNetwork) async throws {
    _ = LocalNetwork()
    _ = it.transport(for: given(NodeID.self), on: given((any Loop).self))
    it.setCut(given(Bool.self), from: given(NodeID.self), to: given(NodeID.self))
}

func usesStreamID(_ it: inout StreamID) async throws {
    _ = it.rawValue as UInt64
    _ = StreamID(rawValue: given(UInt64.self))
    _ = it.description as String
}

func usesVoteRequest(_ it: inout VoteRequest) async throws {
    it.phase = it.phase as VoteRequest.Phase
    it.term = it.term as Term
    it.candidate = it.candidate as NodeID
    it.lastLog = it.lastLog as LogID
    it.round = it.round as UInt64
    it.isTransfer = it.isTransfer as Bool
    _ = VoteRequest(
        phase: given(VoteRequest.Phase.self), term: given(Term.self), candidate: given(NodeID.self),
        lastLog: given(LogID.self), round: given(UInt64.self), isTransfer: given(Bool.self))
    _ = VoteRequest(
        phase: given(VoteRequest.Phase.self), term: given(Term.self), candidate: given(NodeID.self),
        lastLog: given(LogID.self), round: given(UInt64.self))
}

func usesVoteRequestPhase(_ it: inout VoteRequest.Phase) async throws {
    switch it {
    case .preVote: break
    case .vote: break
    }
    _ = VoteRequest.Phase(rawValue: given(UInt8.self))
}

func usesVoteReply(_ it: inout VoteReply) async throws {
    it.phase = it.phase as VoteRequest.Phase
    it.round = it.round as UInt64
    it.term = it.term as Term
    it.isGranted = it.isGranted as Bool
    _ = VoteReply(
        phase: given(VoteRequest.Phase.self), round: given(UInt64.self), term: given(Term.self),
        isGranted: given(Bool.self))
}

func usesAppendRequest(_ it: inout AppendRequest) async throws {
    it.term = it.term as Term
    it.leader = it.leader as NodeID
    it.stream = it.stream as StreamID
    it.sequence = it.sequence as UInt64
    it.previous = it.previous as LogID
    it.leaderCommit = it.leaderCommit as LogIndex
    it.entries = it.entries as [EntryBatch]
    _ = AppendRequest(
        term: given(Term.self), leader: given(NodeID.self), stream: given(StreamID.self), sequence: given(UInt64.self),
        previous: given(LogID.self), leaderCommit: given(LogIndex.self), entries: given([EntryBatch].self))
    do {
        var v0 = given(Hasher.self)
        it.hash(into: &v0)
    }
    _ = it.last as LogID
    _ = it.byteCount as Int
}

func usesAppendReply(_ it: inout AppendReply) async throws {
    it.term = it.term as Term
    it.stream = it.stream as StreamID
    it.sequence = it.sequence as UInt64
    it.outcome = it.outcome as AppendReply.Outcome
    _ = AppendReply(
        term: given(Term.self), stream: given(StreamID.self), sequence: given(UInt64.self),
        outcome: given(AppendReply.Outcome.self))
}

func usesAppendReplyOutcome(_ it: inout AppendReply.Outcome) async throws {
    switch it {
    case .accepted: break
    case .conflict: break
    case .rejected: break
    }
    _ = AppendReply.Outcome.accepted(through: given(LogIndex.self))
    _ = AppendReply.Outcome.conflict(previous: given(LogIndex.self), hint: given(LogID.self))
}

func usesHeartbeatRequest(_ it: inout HeartbeatRequest) async throws {
    it.term = it.term as Term
    it.leader = it.leader as NodeID
    it.stream = it.stream as StreamID
    it.round = it.round as UInt64
    it.commit = it.commit as LogIndex
    it.leaderCommit = it.leaderCommit as LogIndex
    it.freshMark = it.freshMark as UInt64
    it.freshIndex = it.freshIndex as LogIndex
    _ = HeartbeatRequest(
        term: given(Term.self), leader: given(NodeID.self), stream: given(StreamID.self), round: given(UInt64.self),
        commit: given(LogIndex.self), leaderCommit: given(LogIndex.self), freshMark: given(UInt64.self),
        freshIndex: given(LogIndex.self))
    _ = HeartbeatRequest(
        term: given(Term.self), leader: given(NodeID.self), stream: given(StreamID.self), round: given(UInt64.self),
        commit: given(LogIndex.self), leaderCommit: given(LogIndex.self))
}

func usesHeartbeatReply(_ it: inout HeartbeatReply) async throws {
    it.term = it.term as Term
    it.stream = it.stream as StreamID
    it.round = it.round as UInt64
    it.isRejected = it.isRejected as Bool
    it.mark = it.mark as UInt64
    _ = HeartbeatReply(
        term: given(Term.self), stream: given(StreamID.self), round: given(UInt64.self), isRejected: given(Bool.self),
        mark: given(UInt64.self))
    _ = HeartbeatReply(
        term: given(Term.self), stream: given(StreamID.self), round: given(UInt64.self), isRejected: given(Bool.self))
}

func usesTimeoutNowRequest(_ it: inout TimeoutNowRequest) async throws {
    it.term = it.term as Term
    it.leader = it.leader as NodeID
    it.lastLog = it.lastLog as LogID
    _ = TimeoutNowRequest(term: given(Term.self), leader: given(NodeID.self), lastLog: given(LogID.self))
}

func usesReadIndexRequest(_ it: inout ReadIndexRequest) async throws {
    it.term = it.term as Term
    it.asker = it.asker as NodeID
    it.id = it.id as UInt64
    it.mayUseLease = it.mayUseLease as Bool
    _ = ReadIndexRequest(
        term: given(Term.self), asker: given(NodeID.self), id: given(UInt64.self), mayUseLease: given(Bool.self))
    _ = ReadIndexRequest(term: given(Term.self), asker: given(NodeID.self), id: given(UInt64.self))
}

func usesReadIndexReply(_ it: inout ReadIndexReply) async throws {
    it.term = it.term as Term
    it.id = it.id as UInt64
    it.index = it.index as LogIndex?
    _ = ReadIndexReply(term: given(Term.self), id: given(UInt64.self), index: given(LogIndex?.self))
}

func usesSnapshotRequest(_ it: inout SnapshotRequest) async throws {
    it.term = it.term as Term
    it.leader = it.leader as NodeID
    it.stream = it.stream as StreamID
    it.manifest = it.manifest as SnapshotManifest
    it.offset = it.offset as UInt64
    it.checksum = it.checksum as UInt32
    it.bytes = it.bytes as [UInt8]
    _ = SnapshotRequest(
        term: given(Term.self), leader: given(NodeID.self), stream: given(StreamID.self),
        manifest: given(SnapshotManifest.self), offset: given(UInt64.self), checksum: given(UInt32.self),
        bytes: given([UInt8].self))
    _ = it.isIntact as Bool
    _ = it.end as UInt64
}

func usesSnapshotReply(_ it: inout SnapshotReply) async throws {
    it.term = it.term as Term
    it.stream = it.stream as StreamID
    it.snapshot = it.snapshot as SnapshotID
    it.outcome = it.outcome as SnapshotReply.Outcome
    _ = SnapshotReply(
        term: given(Term.self), stream: given(StreamID.self), snapshot: given(SnapshotID.self),
        outcome: given(SnapshotReply.Outcome.self))
}

func usesSnapshotReplyOutcome(_ it: inout SnapshotReply.Outcome) async throws {
    switch it {
    case .received: break
    case .installed: break
    case .unable: break
    case .rejected: break
    }
    _ = SnapshotReply.Outcome.received(through: given(UInt64.self))
    _ = SnapshotReply.Outcome.installed(through: given(LogIndex.self))
}

func usesForwardRequest(_ it: inout ForwardRequest) async throws {
    it.sender = it.sender as NodeID
    it.id = it.id as UInt64
    it.kind = it.kind as ForwardRequest.Kind
    it.onlyInTerm = it.onlyInTerm as Term?
    it.timeout = it.timeout as Duration?
    it.caller = it.caller as ForwardedCaller?
    it.payload = it.payload as [UInt8]
    _ = ForwardRequest(
        sender: given(NodeID.self), id: given(UInt64.self), kind: given(ForwardRequest.Kind.self),
        onlyInTerm: given(Term?.self), timeout: given(Duration?.self), caller: given(ForwardedCaller?.self),
        payload: given([UInt8].self))
    _ = ForwardRequest(
        sender: given(NodeID.self), id: given(UInt64.self), kind: given(ForwardRequest.Kind.self),
        payload: given([UInt8].self))
}

func usesForwardRequestKind(_ it: inout ForwardRequest.Kind) async throws {
    switch it {
    case .command: break
    case .sessionCommand: break
    case .session: break
    }
    _ = ForwardRequest.Kind(rawValue: given(UInt8.self))
}

func usesForwardReply(_ it: inout ForwardReply) async throws {
    it.id = it.id as UInt64
    it.result = it.result as Result<[UInt8], RaftError>
    _ = ForwardReply(id: given(UInt64.self), result: given(Result<[UInt8], RaftError>.self))
}

func usesPeerRequest(_ it: inout PeerRequest) async throws {
    switch it {
    case .vote: break
    case .append: break
    case .heartbeat: break
    case .timeoutNow: break
    case .snapshot: break
    case .readIndex: break
    case .forward: break
    }
    _ = PeerRequest.vote(given(VoteRequest.self))
    _ = PeerRequest.append(given(AppendRequest.self))
    _ = PeerRequest.heartbeat(given(HeartbeatRequest.self))
    _ = PeerRequest.timeoutNow(given(TimeoutNowRequest.self))
    _ = PeerRequest.snapshot(given(SnapshotRequest.self))
    _ = PeerRequest.readIndex(given(ReadIndexRequest.self))
    _ = PeerRequest.forward(given(ForwardRequest.self))
    _ = it.term as Term
    _ = it.sender as NodeID
}

func usesPeerReply(_ it: inout PeerReply) async throws {
    switch it {
    case .vote: break
    case .append: break
    case .heartbeat: break
    case .snapshot: break
    case .readIndex: break
    case .forward: break
    }
    _ = PeerReply.vote(given(VoteReply.self))
    _ = PeerReply.append(given(AppendReply.self))
    _ = PeerReply.heartbeat(given(HeartbeatReply.self))
    _ = PeerReply.snapshot(given(SnapshotReply.self))
    _ = PeerReply.readIndex(given(ReadIndexReply.self))
    _ = PeerReply.forward(given(ForwardReply.self))
    _ = it.term as Term
}

func usesTransport<T: Transport>(_ it: inout T) async throws {
    try it.start(given((any PeerReceiver).self))
    _ = it.connect(to: given(NodeID.self), at: given(String.self), observer: given((any PeerLinkObserver).self))
    _ = it.connectForSnapshot(
        to: given(NodeID.self), at: given(String.self), observer: given((any PeerLinkObserver).self))
    it.probe(given(NodeID.self), at: given(String.self), refused: given((@Sendable () -> Void).self))
    it.stop()
}

func usesPeerLink<T: PeerLink>(_ it: inout T) async throws {
    it.send(given(PeerRequest.self))
    it.close()
}

func usesPeerLinkObserver<T: PeerLinkObserver>(_ it: inout T) async throws {
    it.linkOpened(given(Incarnation.self))
    it.linkReceived(given(PeerReply.self))
    it.linkClosed(given(LinkFailure.self))
}

func usesLinkFailure(_ it: inout LinkFailure) async throws {
    it.reason = it.reason as String
    it.isRemoval = it.isRemoval as Bool
    _ = LinkFailure(given(String.self), isRemoval: given(Bool.self))
    _ = LinkFailure(given(String.self))
    _ = it.description as String
}

func usesPeerReceiver<T: PeerReceiver>(_ it: inout T) async throws {
    _ = it.hello as Hello
    _ = it.admit(given(Hello.self))
    it.receive(given(PeerRequest.self), reply: given((any ReplyPath).self))
    it.connectionBroke(from: given(NodeID.self))
}

func usesReplyPath<T: ReplyPath>(_ it: inout T) async throws {
    it.send(given(PeerReply.self))
}

func usesHello(_ it: inout Hello) async throws {
    it.cluster = it.cluster as String
    it.node = it.node as NodeID
    it.incarnation = it.incarnation as Incarnation
    it.bootstrap = it.bootstrap as UInt64?
    it.configuration = it.configuration as LogID
    _ = Hello(
        cluster: given(String.self), node: given(NodeID.self), incarnation: given(Incarnation.self),
        bootstrap: given(UInt64?.self), configuration: given(LogID.self))
}

func usesAdmission(_ it: inout Admission) async throws {
    switch it {
    case .accepted: break
    case .refused: break
    case .removed: break
    }
    _ = Admission.refused(given(String.self))
    _ = Admission.removed(given(String.self))
}

func usesRandomSource(_ it: inout RandomSource) async throws {
    _ = RandomSource(seed: given(UInt64.self))
    _ = it.next()
    _ = it.duration(in: given(ClosedRange<Duration>.self))
}

func usesNodeEvent(_ it: inout NodeEvent) async throws {
    switch it {
    case .role: break
    case .election: break
    case .leader: break
    case .configuration: break
    case .configurationCommitted: break
    case .snapshot: break
    case .peer: break
    case .logShortage: break
    case .certificates: break
    case .removed: break
    case .missed: break
    case .stopped: break
    }
    _ = NodeEvent.role(given(NodeRole.self), term: given(Term.self))
    _ = NodeEvent.election(term: given(Term.self))
    _ = NodeEvent.leader(given(LeaderHint?.self), term: given(Term.self))
    _ = NodeEvent.configuration(given(ClusterConfiguration.self), given(LogID.self))
    _ = NodeEvent.configurationCommitted(given(LogID.self))
    _ = NodeEvent.snapshot(given(SnapshotStatus.self))
    _ = NodeEvent.peer(given(NodeID.self), isReachable: given(Bool.self), reason: given(String?.self))
    _ = NodeEvent.logShortage(given(RaftError?.self))
    _ = NodeEvent.certificates(given(String.self), isUsed: given(Bool.self))
    _ = NodeEvent.missed(given(Int.self))
    _ = NodeEvent.stopped(given(RaftError?.self))
}

func usesLeadershipChange(_ it: inout LeadershipChange) async throws {
    switch it {
    case .gained: break
    case .lost: break
    }
    _ = LeadershipChange.gained(term: given(Term.self))
    _ = LeadershipChange.lost(term: given(Term.self))
}

func usesWithRaftNode<Machine, Value>(_: Machine.Type, _: Value.Type) async throws
where Machine: StateMachine, Value: Sendable {
    _ = try await withRaftNode(
        given(RaftNode<Machine>.self),
        given((nonisolated(nonsending) @Sendable (RaftNode<Machine>) async throws -> Value).self))
}

func usesBool(_ it: inout Bool) async throws {
    do {
        var v0 = given([UInt8].self)
        it.encode(into: &v0)
    }
    _ = try Bool(decoding: given(ArraySlice<UInt8>.self))
}

func usesString(_ it: inout String) async throws {
    do {
        var v0 = given([UInt8].self)
        it.encode(into: &v0)
    }
    _ = try String(decoding: given(ArraySlice<UInt8>.self))
}

func usesReplicatedOutputOfArraysAndOptionals(_ bytes: inout [UInt8]) throws {
    [UInt8]().encode(into: &bytes)
    _ = try [UInt8](decoding: given(ArraySlice<UInt8>.self))
    String?.none.encode(into: &bytes)
    _ = try String?(decoding: given(ArraySlice<UInt8>.self))
}

func usesRaftNodeReadWithDefaults<Machine: StateMachine>(_ it: RaftNode<Machine>) async throws {
    _ = try await it.read { _ in 0 }
    it.read { _ in
        0
    } completion: { _ in
    }
}
