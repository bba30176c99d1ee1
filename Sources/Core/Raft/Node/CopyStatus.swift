/// On which disks the acknowledged writes of a cluster with a witness are, as far as its leader knows.
public struct CopyStatus: Sendable, Hashable {
    /// The voters with data that hold every acknowledged write, in order of id. The leader is among them if it votes.
    public var holders: [NodeID]
    /// How many voters with data hold a write when it is acknowledged and none of them is absent.
    public var usualCount: Int
    /// The voters with data for which a witness may stand in: they have been silent for an election timeout, store
    /// nothing, or take seconds for each sync.
    public var absent: [NodeID]
    /// The voters with data that answer but lack acknowledged writes. After an absence, a witness stands in
    /// for them until they are near the end of the log.
    public var catchingUp: [NodeID]

    package init(holders: [NodeID], usualCount: Int, absent: [NodeID] = [], catchingUp: [NodeID] = []) {
        self.holders = holders
        self.usualCount = usualCount
        self.absent = absent
        self.catchingUp = catchingUp
    }

    /// Whether some acknowledged writes are on fewer disks than usual, because a witness has stood in for a copy.
    public var isReduced: Bool { holders.count < usualCount }
}
