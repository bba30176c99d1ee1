extension DeclaredMutant {
    static let ofHosts: [DeclaredMutant] = [
        .init(
            "61.1", "cleaning-drops-entries", "A segment is removed without a copy of its entries",
            from: "the shared log", in: "RaftStorage/Groups/SharedLog+Cleaning", profile: .hosts),
        .init(
            "61.2", "cleaning-drops-tombstones", "A segment is removed without a copy of its tombstones",
            from: "the shared log", in: "RaftStorage/Groups/SharedLog+Cleaning", profile: .hosts),
        .init(
            "61.3", "shared-ack-before-sync", "A group's write counts before the shared sync", from: "the shared log",
            in: "RaftStorage/Groups/SharedLog", profile: .hosts),
        .init(
            "61.4", "shared-log-never-cleaned", "The log grows for ever", from: "the shared log",
            in: "RaftStorage/Groups/SharedLog+Cleaning", profile: .hosts),
        .init(
            "61.5", "missing-segment-unnoticed", "A host starts without its oldest segment", from: "the shared log",
            in: "RaftStorage/Groups/LogBeginning", profile: .hosts),
        .init(
            "62.1", "founds-after-lost-disk", "A founder's incarnation does not depend on its directory",
            from: "the life of a group", in: "RaftGroups/Rules/FoundingRules", profile: .hosts),
        .init(
            "62.2", "member-is-tidied-away", "A host removes a replica that is still a member",
            from: "the life of a group", in: "RaftGroups/Rules/MoveRules", profile: .hosts),
        .init(
            "62.3", "left-replica-stays", "A host keeps a replica that has moved away", from: "the life of a group",
            in: "RaftGroups/Rules/MoveRules", profile: .hosts),
        .init(
            "62.4", "move-ends-as-learner", "A move is done once the target is a learner", from: "the life of a group",
            in: "RaftGroups/Rules/MoveRules", profile: .hosts),
        .init(
            "62.5", "tombstone-goes-by-name", "A tombstone ends every group of its name", from: "the life of a group",
            in: "RaftGroups/Rules/EndingRules", profile: .hosts),
        .init(
            "62.6", "founds-without-agreement", "A group is founded although another call has claimed its name",
            from: "the life of a group", in: "RaftGroups/Rules/FoundingRules", profile: .hosts),
        .init(
            "63.1", "rests-beside-silent-host", "A host's silence wakes no group", from: "the rule for rest",
            in: "RaftGroups/Network/HostConnections", profile: .hosts),
        .init(
            "63.2", "rests-after-closed-link", "A closed link wakes no follower", from: "the rule for rest",
            in: "RaftGroups/Network/Link", profile: .hosts),
        .init(
            "64.1", "drained-host-leads", "A drained host keeps its leaderships", from: "the rule for leaders",
            in: "RaftGroups/Rules/BalanceRules", profile: .hosts),
        .init(
            "65.1", "recovery-ends-old-replica-first", "A recovery ends the old replica before the new one begins",
            from: "the recovery of a group", in: "RaftGroups/Host/GroupHost+Recovery", profile: .hosts),
        .init(
            "65.2", "recovery-asks-nobody", "A group is recovered although its majority answers",
            from: "the recovery of a group", in: "RaftGroups/Host/GroupHost+Recovery", profile: .hosts),
        .init(
            "65.3", "superseded-replica-stays", "An old replica outlives the recovery of its group",
            from: "the recovery of a group", in: "RaftGroups/Network/HostMessage", profile: .hosts),
        .init(
            "65.4", "recovery-overlooks-starting-host", "A replica that is starting counts as lost",
            from: "the recovery of a group", in: "RaftGroups/Host/GroupHost+Recovery", profile: .hosts),
        .init(
            "65.5", "recovery-overlooks-stopped-replica", "A stopped replica counts as lost",
            from: "the recovery of a group", in: "RaftGroups/Rules/EndingRules", profile: .hosts),
    ]
}
