/// Lets a simulation observe the node from inside and disturb it. Injected with the node's settings, and nil outside
/// simulations.
package protocol SimulationHooks: AnyObject, Sendable {
    /// Reports a situation that every large batch of runs must reach at least once.
    func reached(_ mark: Mark)
    /// Whether the simulation wants something legal but unusual to happen at this point.
    func shouldInject(_ point: Disturbance) -> Bool
    /// A node has applied a session's command, or answered it without applying it.
    func applied(_ event: SessionEvent, on node: NodeID)
    /// A digest of the node's sessions after it has applied everything through `index`.
    func sessions(_ digest: UInt64, through index: LogIndex, on node: NodeID)
    /// This entry has ended a session because no entry after `index` mentioned it.
    func expired(_ session: SessionID, unheardSince index: LogIndex, by id: LogID, on node: NodeID)
}

extension SimulationHooks {
    package func applied(_ event: SessionEvent, on node: NodeID) {}
    package func sessions(_ digest: UInt64, through index: LogIndex, on node: NodeID) {}
    package func expired(_ session: SessionID, unheardSince index: LogIndex, by id: LogID, on node: NodeID) {}
}

/// The result of one entry that holds a session's command.
package struct SessionEvent: Sendable {
    package enum Outcome: Sendable { case applied, repeated, refused }
    package var request: SessionRequest
    /// The entry that holds the command.
    package var id: LogID
    package var outcome: Outcome
    /// The reply. Nil if there is none, or if it is no longer kept.
    package var reply: [UInt8]?
}

extension Configuration {
    func reached(_ mark: Mark) { environment.hooks?.reached(mark) }
    func shouldInject(_ point: Disturbance) -> Bool { environment.hooks?.shouldInject(point) ?? false }
}

/// A point at which a simulation can cause something that is always legal but rare.
///
/// Each run enables only some of these points, and they take effect only now and then.
package enum Disturbance: UInt8, CaseIterable, Sendable {
    /// The leader sends fewer entries than would fit.
    case shortAppend
    /// A probe carries no entries and only asks where the logs agree.
    case emptyProbe
    /// Every durable entry is dropped from memory, so that peers and the state machine are served from disk.
    case emptyTail
    /// A follower starts an election although its timeout has not expired.
    case earlyCampaign
    /// The log writer waits for one more step before it passes a group of writes to the disk.
    case lateFlush
    /// A replication stream ends as if its link had broken.
    case brokenStream
    /// A leader sends its heartbeats a whole interval early.
    case earlyHeartbeat
    /// A step leaves some messages for the next one.
    case shortStep
    /// Committed entries are applied one run at a time, and the rest in a later step.
    case lateApply
    /// The leader searches again for the point where the logs agree, although nothing is wrong.
    case earlyProbe
    /// A leader reports its peers in the status after every step, instead of once per heartbeat interval.
    case freshStatus
}

/// A situation that the tests must reach. If a batch of runs never reaches one of them, it does not test the code
/// behind it.
package enum Mark: UInt8, CaseIterable, Sendable {
    // MARK: Elections
    case splitVote
    case preVoteRefusedForLeader
    case preVoteRefusedForLog
    case voteRefusedForLog
    case voteRefusedForAnother
    case voteRepeated
    case leaderRefusedVote
    case quorumLost
    case candidateYielded
    case termLearnedFromRequest
    case termLearnedFromReply
    case twoCandidatesInOneTerm
    case timeoutNowObeyed
    case timeoutNowIgnored
    case transferSucceeded
    case transferFailed
    case transferTimedOut
    case timeoutNowRepeated
    case leaverPassedOn
    case changeRedirected
    case changeRefusedForQuorum
    case changeUndone
    case neverLeaderLed
    case leaderFoundGone
    case suspicionDropped
    case preVoteHeld
    case rivalPreferred
    case refusedForTheLiving
    case neverLeaderHandedOver
    case fullLeaderHandedOver
    case leadershipMovedToPreferred
    case learnerPromotedItself
    case selfPromotionRefused
    case soleVoterCampaigned
    case lateVoteReply
    case leaderOverslept
    case followerOverslept
    case campaignHeldBack
    case leaderDiskStalled
    case twoLeaders
    case timersAdapted
    case roundsStretched

    // MARK: The log
    case cutOneTerm
    case cutManyTerms
    case previousBelowCommit
    case appendRepeated
    case replyOfOldStream
    case replyNotAnswer
    case lateRefusal
    case commitByHeartbeat
    case oldTermNotCounted
    case windowFull
    case emptyProbe
    case backUpOverTerms
    case readForPeer
    case readForMachine
    case probedAgain
    case applyHeldBack
    case replyHeld
    case writesGathered
    case installedOverWrites
    case logKeptForLaggingPeer
    case entriesPassedOn
    case snapshotSentForLeader
    case commitWaitedForZone
    case commitWaitedForData

    // MARK: The disk
    case crashDuringAppend
    case crashDuringVote
    case crashDuringNameChange
    case tornTailPassed
    case syncFailed
    case writeFailed
    case diskFull
    case logOutOfSpace
    case logRoomAgain
    case proposalRefusedWhenFull
    case rotRefused
    case rotSurvived
    case segmentRolled
    case recoveredNothing
    case recoveredOneSegment
    case recoveredManySegments
    case powerLostEverywhere
    case diskLost
    case machineFailed
    case snapshotBuiltAgain
    case crashBeforeInstall
    case memberBeganAnew

    // MARK: The network
    case linkRefused
    case linkBroken
    case messageLost
    case messageRepeated
    case messageVeryLate
    case messageClogged

    // MARK: Callers
    case leaseReadServed
    case leaseReadByRound
    case leaseLostInPause
    case leaseEndedForTransfer
    case followerReadServed
    case followerReadAborted
    case followerReadsShared
    case readConfirmedByAsker
    case staleReadServed
    case staleReadRefused
    case indexReadServed
    case indexReadGivenUp
    case readWaitedForBlankEntry
    case readLost
    case readsSharedRound
    case readRoundsOverlapped
    case proposalLost
    case proposalHandedOver
    case proposalRefusedInTransfer
    case overloaded
    case hintFollowed
    case unknownApplied
    case unknownNeverApplied
    case swapped
    case notSwapped
    case callerGaveUp
    case writeForwarded
    case forwardedWriteApplied
    case forwardedToOldLeader
    case forwardOutcomeLost

    // MARK: Sessions
    case retryRepeated
    case retryInNewTerm
    case retryAfterSnapshot
    case retryAfterRestore
    case retryInSameRun
    case retryAcknowledged
    case sessionExpired
    case sessionMadeRoom
    case sessionFull
    case sessionReplyDropped
}
