package import Raft

/// What a host knows of the others when it begins a backup.
package struct BackupSurvey: Sendable {
    /// The other hosts that answer.
    package var reachable: [NodeID] = []
    /// The host that gives the turns: the lowest id.
    package var coordinator: NodeID
    /// See ``BackupRules/knowAllGroups(without:roll:)``.
    package var roll: [NodeID] = []
    /// The names of the groups, if they are fixed.
    package var layout: [String]?
    /// What a restore of this backup supersedes, if it is asked to.
    package var lineage: [UInt64] = []
}
