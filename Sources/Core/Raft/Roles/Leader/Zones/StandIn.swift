/// Lets a witness go on standing in for a voter that has been absent, until that voter is near the end of the log.
///
/// The voter catches up in rounds, as a new server does (dissertation §4.2.1). A round ends when it holds what was
/// committed at the round's start. It is near the end after a round that took at most an election timeout, or
/// after ten rounds, because a slow disk never gets that near.
///
/// Steady load could keep it behind for ever, and every write on too few disks. So the leader commits only half as many
/// bytes as the voter stores meanwhile. Beyond that, writes wait for the voter's next acknowledgement.
struct StandIn: Sendable {
    private struct Round {
        let end: LogIndex
        let beganAt: Instant
        let number: Int
    }
    private static let maximumRounds = 10
    /// Nil while the voter is absent.
    private var round: Round?
    /// How many more bytes may be committed without the voter. One commit can take it below zero.
    private var allowedBytes = 0
    /// The positions through which bytes have been counted.
    private var commitIndex: LogIndex = 0
    private var storedIndex: LogIndex = 0
    private var snapshotOffset: UInt64 = 0

    var allowsCommits: Bool { allowedBytes >= 0 }

    mutating func receivedSnapshot(through offset: UInt64) {
        // The offset comes from the network, and begins again with each snapshot.
        if offset > snapshotOffset { allowedBytes += Int(min(offset - snapshotOffset, 1 << 30)) / 2 }
        snapshotOffset = offset
    }

    /// Counts what was committed and stored since the last call. Returns whether the voter is near the end.
    ///
    /// - Parameter index: The last entry that the voter has acknowledged.
    mutating func advance(storedIndex index: LogIndex, _ state: borrowing NodeState) -> Bool {
        if round == nil {
            allowedBytes = state.settings.maximumAppendBytes
        } else {
            // The first acknowledgement of a term tells what the voter held before.
            if storedIndex > 0 { allowedBytes += state.log.bytes(after: storedIndex, through: index) / 2 }
            allowedBytes -= state.log.bytes(after: commitIndex, through: state.commitIndex)
        }
        storedIndex = index
        commitIndex = state.commitIndex
        if index >= commitIndex { return true }
        if let round {
            guard index >= round.end else { return false }
            let isShort = state.now - round.beganAt <= state.timing.electionTimeout.lowerBound
            if isShort || round.number == Self.maximumRounds { return true }
        }
        round = Round(end: commitIndex, beganAt: state.now, number: (round?.number ?? 0) + 1)
        return false
    }
}

extension LeaderRules {
    /// Notes for which voters a witness stands in. Called in each step, before the commit.
    mutating func reviewStandIns(_ configuration: ClusterConfiguration, _ state: borrowing NodeState) {
        let hasWitness = progress.indices.contains { progress[$0].isWitness }
        for at in progress.indices where hasWitness || progress[at].standIn != nil {
            let peer = progress[at].peer
            let storedIndex = progress[at].presence.storedIndex
            if DataCopies(configuration, progress, state).needsStandIn(peer) {
                progress[at].standIn = StandIn()
            } else if progress[at].standIn?.advance(storedIndex: storedIndex, state) == true {
                progress[at].standIn = nil
            }
        }
    }
}
