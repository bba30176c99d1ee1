extension DeclaredMutant {
    /// Those of the rules that this library adds to Raft: witnesses, copies in zones, timers, versions and relays.
    static let ofAddedRules: [DeclaredMutant] = [
        .init(
            "52.1", "probed-is-absent", "A witness stands in for a voter that is being probed",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/Witness", with: [.witness]),
        .init(
            "52.2", "behind-is-absent", "A witness stands in for a voter that answers but is behind",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/Witness", with: [.witness]),
        .init(
            "52.3", "unheard-is-absent", "A witness stands in for a voter that has not answered a new leader yet",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/Witness", with: [.witness]),
        .init(
            "52.4", "nobody-is-absent", "A witness never stands in",
            from: "the witness's purpose", in: "Raft/Roles/Leader/Zones/Witness", with: [.witness]),
        .init(
            "52.5", "told-witness-counts", "A witness counts for what it was told before a voter with data returned",
            from: "the rule for witnesses", in: "Raft/Roles/Leader/Replication/Commitment", with: [.witness]),
        .init(
            "52.6", "witness-known-late", "A witness counts as a voter with data until it has answered a heartbeat",
            from: "an earlier release", in: "Raft/Roles/Leader/Leader", with: [.witness]),
        .init(
            "52.7", "tolerance-without-copies", "A voter may fail, says the status, while writes are on one disk",
            from: "an earlier release", in: "Raft/Roles/Leader/LeaderRules+Health", with: [.witness]),
        .init(
            "52.8", "witness-told-without-zones", "A witness learns of entries that lack their second zone",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/DataCopies", with: [.witness, .copies]),
        .init(
            "52.9", "witness-needs-version", "A new witness gets no entries because its program has older commands",
            from: "an earlier release", in: "Raft/Roles/Leader/Membership/LeaderRules+Versions", profile: .churn,
            with: [.witness]),
        .init(
            "52.10", "stalled-is-present", "A voter that answers but stores nothing stops the writes for ever",
            from: "the rule for witnesses", in: "Raft/Roles/Leader/Zones/Witness",
            scenario: "75-witness-and-a-hanging-disk"),
        .init(
            "52.11", "witness-refuses-snapshot", "The server's witness takes its empty snapshot for damaged",
            from: "an earlier release", in: "RaftKeyValue/KeyValueMachine", profile: .keyvalue, with: [.witness]),
        .init(
            "52.12", "witness-told-without-quorum", "A witness learns of entries that it cannot help to commit",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/Witness",
            scenario: "75-witness-and-a-leader-without-a-quorum"),
        .init(
            "53.1", "no-zone-is-a-zone", "Members without a recorded zone count as one more zone",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/DataCopies", profile: .churn, with: [.copies]),
        .init(
            "53.2", "witness-is-a-zone", "A witness counts as a copy in its zone",
            from: "the rule for copies", in: "Raft/Roles/Leader/Zones/DataCopies",
            scenario: "76-leader-releases-the-witness"),
        .init(
            "53.3", "commit-without-zones", "A commit does not wait for the other zones",
            from: "the rule for copies", in: "Raft/Roles/Leader/Replication/Commitment", with: [.copies]),
        .init(
            "53.4", "leader-without-zones-stays", "A leader that reaches too few zones keeps leading",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/LeaderRules+Zones", with: [.copies]),
        .init(
            "53.5", "change-loses-zone", "A change is accepted after which too few zones answer",
            from: "an earlier release", in: "Raft/Roles/Leader/Zones/LeaderRules+Zones", profile: .churn,
            with: [.copies]),
        .init(
            "53.6", "successor-without-zones", "Leadership goes back to a preferred member that reaches too few zones",
            from: "the rule for copies", in: "Raft/Roles/Leader/Zones/LeaderRules+Zones",
            scenario: "76-preferred-leader-lacks-a-zone"),
        .init(
            "54.1", "rounds-never-longer", "Elections keep their length when answers come too late",
            from: "an earlier release", in: "Raft/State/ElectionPace", with: [.slowdown]),
        .init(
            "54.2", "slow-disks-never-lead", "Every leader steps down when all disks have become slow",
            from: "an earlier release", in: "Raft/State/ElectionPace", with: [.slowdown]),
        .init(
            "54.3", "timers-never-longer", "Derived timers do not follow a network that has become slower",
            from: "the rule for timers", in: "Raft/Membership/ClusterTiming", with: [.slowdown, .zones]),
        .init(
            "54.4", "timers-never-derived", "The leader records no timers",
            from: "the rule for timers", in: "Raft/Roles/Leader/Zones/DerivedTimers", with: [.zones]),
        .init(
            "54.5", "recorded-timers-win", "Recorded timers win over those that the operator has set",
            from: "an earlier release", in: "Raft/Membership/ClusterTiming", scenario: "77-own-timers-win"),
        .init(
            "55.1", "older-release-gets-entries", "A member of an older release is sent entries that it cannot read",
            from: "the rule for versions", in: "Raft/Roles/Leader/Membership/LeaderRules+Versions", profile: .churn),
        .init(
            "55.2", "downgraded-keep-leader",
            "Members that cannot read a raise of the version keep its leader in office",
            from: "an earlier release", in: "Raft/Roles/Leader/LeaderRules", scenario: "78-downgrade-races-with-a-raise"
        ),
        .init(
            "56.1", "relayed-counts-as-stored", "Entries count as stored when a relay is asked to pass them on",
            from: "the rule for relays", in: "Raft/Roles/Leader/Replication/Relay", with: [.zones]),
        .init(
            "56.2", "lost-relay-not-repeated", "Entries that a relay has lost are not sent again",
            from: "the rule for relays", in: "Raft/Roles/Leader/Replication/Relay", with: [.zones]),
        .init(
            "57.1", "campaign-one-change-back", "A node campaigns only if it voted before the last change of members",
            from: "an earlier release", in: "Raft/State/NodeState", scenario: "53-redirected-change-taken-back"),
        .init(
            "57.2", "deferred-without-deadline", "A deferred change waits beyond its deadline",
            from: "an earlier release", in: "Raft/Roles/Leader/Membership/LeaderRules+Membership",
            scenario: "53-deferred-request-has-a-deadline"),
    ]
}
