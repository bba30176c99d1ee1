/// Decides whether full disks leave a cluster, or one group on hosts, without room for a write. Pure.
///
/// Clients do not repeat a write after this refusal, so it needs a disk that is known to be full.
package enum RoomRules {
    /// Returns nil if the other voters are a quorum, or if freeing space would not be enough.
    ///
    /// - Parameters:
    ///   - full: The members that are known to take no entries for lack of room.
    ///   - silent: The members that have not answered for long. A full disk is one cause, because a member answers only once
    ///     it has stored the leader's term.
    ///   - noun: `node` or `host`.
    package static func refusal(
        voterSets: [[NodeID]], full: [NodeID], silent: [NodeID] = [], noun: String
    ) -> RaftError? {
        for voters in voterSets {
            let needed = VoterQuorum.majority(of: voters.count)
            let fullVoters = voters.filter(full.contains)
            let silentVoters = voters.filter { silent.contains($0) && !full.contains($0) }
            let answeringCount = voters.count - silentVoters.count
            guard answeringCount >= needed, answeringCount - fullVoters.count < needed else { continue }
            let silence = silentVoters.isEmpty ? "" : ", the \(noun)s \(silentVoters) do not answer"
            return .quorumFull(
                "the disks of the \(noun)s \(fullVoters) are full\(silence), and the other voters are no majority; free some space"
            )
        }
        return nil
    }
}
