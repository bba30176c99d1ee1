extension DeclaredMutant {
    static let ofRepairs: [DeclaredMutant] = [
        .init(
            "70.1", "rejoins-as-learner", "A voter that rejoins stays a learner", from: "the rules for rejoining",
            in: "Raft/Membership/MembershipChange+Repairs", profile: .repairs),
        .init(
            "70.2", "rejoins-with-vote", "A new incarnation takes over the vote of the old one",
            from: "the rules for rejoining", in: "Raft/Membership/MembershipChange+Repairs", profile: .repairs),
        .init(
            "70.3", "old-data-deleted-early", "What was set aside is deleted before it is replaced",
            from: "the rules for rejoining", in: "RaftStorage/Directory/DamagedData", profile: .repairs),
        .init(
            "70.4", "rejoiner-bootstraps", "A node forgets that it rejoins, and bootstraps again",
            from: "the rules for rejoining", in: "RaftStorage/Directory/DamagedData", profile: .repairs),
        .init(
            "70.5", "old-copy-known-to-one", "Only the leader that saw the acknowledgements notices an old copy",
            from: "the rules for rejoining", in: "Raft/Membership/StoredIndexes", profile: .repairs),
        .init(
            "70.6", "false-old-copy", "A member that is behind counts as an old copy", from: "the rules for rejoining",
            in: "Raft/Membership/StoredIndexes", profile: .repairs),
        .init(
            "71.1", "standby-at-once", "A standby does not wait for the delay", from: "the rules for standbys",
            in: "Raft/Roles/Leader/Membership/LeaderRules+Repairs", profile: .repairs),
        .init(
            "71.2", "standby-ignores-pause", "A standby acts while standbys are paused", from: "the rules for standbys",
            in: "Raft/Roles/Leader/Membership/LeaderRules+Repairs", profile: .repairs),
        .init(
            "71.3", "standby-of-any-zone", "A standby replaces a voter of another zone", from: "the rules for standbys",
            in: "Raft/Roles/Leader/Membership/LeaderRules+Repairs", profile: .repairs),
        .init(
            "71.4", "standby-of-any-kind", "A standby with data replaces a witness", from: "the rules for standbys",
            in: "Raft/Roles/Leader/Membership/LeaderRules+Repairs", profile: .repairs),
        .init(
            "71.5", "dead-rejoiner-not-replaced", "A voter that dies while it rejoins is never replaced",
            from: "the rules for standbys", in: "Raft/Roles/Leader/Membership/LeaderRules+Repairs", profile: .repairs),
    ]
}
