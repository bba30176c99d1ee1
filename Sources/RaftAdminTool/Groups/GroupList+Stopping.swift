extension [GroupList] {
    /// What `raft member may-stop` says about a host after these answers; nil if it may stop.
    package func refusal(ofStopping id: NodeID) -> String? {
        let table = GroupTable(map { ("host \($0.host)", .success($0)) })
        do { return try StopRules.obstacle(toStopping: id, in: table) } catch { return "\(error)" }
    }
}
